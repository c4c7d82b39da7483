// The S3 adapter with a real store: the bucket in TEST_S3_BUCKET with the `AWS_*` variables, or else MinIO if
// it is installed.
import { randomBytes, randomUUID } from 'node:crypto';
import { expect } from 'chai';
import type { ObjectStore } from '@tidemark/core';
import { S3Server } from '@tidemark/harness';
import { objectStoreConformance } from '@tidemark/simulation';
import { needs } from '../../../../test/requirements.ts';
import { s3Options } from '../src/s3/s3-options.ts';
import { S3Store, type S3Options } from '../src/s3/s3-store.ts';
import { configOf, outcomeOf, type Settings } from './fake-server.ts';

async function deleteAll(store: ObjectStore, folder: string, after?: string): Promise<void> {
  const { objects, folders, next } = await store.list(folder, after);
  for (const { key } of objects) await store.delete(key);
  for (const child of folders) await deleteAll(store, child);
  if (next !== undefined) await deleteAll(store, folder, next);
}

describe('S3Store with a real store @extended', () => {
  const bucket = process.env['TEST_S3_BUCKET'];
  const pageEntries = 4;
  const clients: ObjectStore[] = [];
  let server: S3Server | undefined;
  let options: S3Options;
  const optionsWith = (settings: Settings = {}): Promise<S3Options> => {
    const url = `s3://${server?.bucket ?? bucket}/tidemark-test/${randomUUID()}`;
    return s3Options(
      configOf({ ...server?.settings, 'remote.log.storage.url': url, ...settings }),
      process.env,
    );
  };
  const connect = (changes: Partial<S3Options> = {}): ObjectStore => {
    clients.push(new S3Store({ ...options, pageEntries, ...changes }));
    return clients.at(-1)!;
  };

  before(async function () {
    if (bucket !== undefined) return;
    needs(this, 'minio', S3Server.isInstalled);
    server = await S3Server.start();
  });
  beforeEach(async () => (options = await optionsWith()));
  afterEach(async () => {
    if (server === undefined) await deleteAll(connect(), '');
    for (const client of clients.splice(0)) client.close();
  });
  after(() => server?.dispose());

  for (const { name, run } of objectStoreConformance) it(name, () => run(() => ({ connect, pageEntries })));

  it('has the store verify the checksum', async () => {
    const store = connect();
    const bytes = randomBytes(1_000);
    // The checksum of a small object is computed during the call, and the bytes are sent later.
    const put = store.put('key', [bytes]);
    bytes.fill(0);
    expect(await outcomeOf(put)).to.match(/^unavailable.*Digest/);
    expect(await outcomeOf(store.get('key', 0, 1))).to.match(/^not_found/);
  });

  it('explains wrong keys, also for a large upload, and a missing bucket', async () => {
    const wrongKeys = await optionsWith({
      'remote.log.storage.s3.access.key.id': 'wrong-id',
      'remote.log.storage.s3.secret.access.key': 'hunter2',
    });
    expect(await outcomeOf(connect(wrongKeys).put('key', [new Uint8Array(8_000_000)]))).to.match(
      /^rejected.*access\.key\.id/,
    );
    const missing = await optionsWith({ 'remote.log.storage.url': `s3://${randomUUID()}` });
    expect(await outcomeOf(connect(missing).get('key', 0, 1))).to.match(/^rejected.*create the bucket/);
  });

  it('names the right region', async function () {
    needs(this, 'own-minio', server !== undefined);
    expect(await outcomeOf(connect({ region: 'eu-west-1' }).list(''))).to.match(
      /^rejected.*region to us-east-1/,
    );
  });

  it('fails while the store is frozen or down, and continues after its restart', async function () {
    needs(this, 'own-minio', server !== undefined);
    const store = connect();
    await store.put('key', [Uint8Array.of(7)]);
    server!.freeze();
    expect(await outcomeOf(connect({ timeoutMs: 50 }).put('other', [new Uint8Array(2_000_000)]))).to.match(
      /^unavailable.*50 ms/,
    );
    await server!.kill();
    expect(await outcomeOf(store.get('key', 0, 1))).to.match(/^unavailable.*ECONNREFUSED/);
    await server!.restart();
    expect(await store.get('key', 0, 1)).to.deep.equal(Uint8Array.of(7));
  });
});
