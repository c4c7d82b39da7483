// The S3 adapter with responses and faults that a real store does not produce on request.
import { createHash, randomBytes } from 'node:crypto';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { ObjectStore } from '@tidemark/core';
import { Authority } from '../../../../test/integration/certificates.ts';
import { s3Options } from '../src/s3/s3-options.ts';
import { configOf, FakeServer, KEYS, outcomeOf, type Settings } from './fake-server.ts';

const MIB = 1024 * 1024;
const error = (code: string, rest = ''): string => `<Error><Code>${code}</Code>${rest}</Error>`;

describe('S3Store', () => {
  let fake: FakeServer;
  let store: ObjectStore;
  beforeEach(async () => {
    fake = await FakeServer.start();
    store = await fake.connect();
  });
  afterEach(() => fake.close());

  it('signs the checksums of concurrent large uploads', async () => {
    const md5 = (bytes: Buffer): string => createHash('md5').update(bytes).digest('base64');
    const seen: Record<string, unknown> = {};
    fake.handle = ({ url, headers }, response, body) => {
      seen[url!] = [headers['content-md5'], md5(body)];
      response.writeHead(200, { etag: '"1"' }).end();
    };
    const [a, b] = [randomBytes(5 * MIB), randomBytes(MIB)];
    await Promise.all([store.put('a', [a.subarray(0, 3), a.subarray(3)]), store.put('b', [b])]);
    expect(seen).to.deep.equal({ '/bucket/pre/a': [md5(a), md5(a)], '/bucket/pre/b': [md5(b), md5(b)] });
    expect(fake.requests[0]!.headers.authorization).to.include('content-md5');
  });

  it('classifies errors and names the next step', async () => {
    for (const [status, body, headers, expected] of [
      [404, error('NoSuchKey'), {}, /^not_found/],
      [404, error('NoSuchBucket'), {}, /^rejected.*create the bucket/],
      [404, '<html>Not found<br></html>', {}, /^rejected.*endpoint/],
      [
        301,
        error('PermanentRedirect'),
        { 'x-amz-bucket-region': 'eu-west-1' },
        /^rejected.*region to eu-west-1/,
      ],
      [403, error('RequestTimeTooSkewed'), {}, /^rejected.*clocks/],
      [400, error('InvalidRequest'), { date: new Date(0).toUTCString() }, /^rejected.*clocks/],
      [
        403,
        error('AccessDenied', '<Message>key-id hunter2</Message>'),
        {},
        /^rejected.*\(\[hidden\] \[hidden\]\).*s3:ListBucket/,
      ],
      [400, error('ExpiredToken'), {}, /^rejected.*AWS_ACCESS_KEY_ID/],
      [400, error('RequestTimeout'), {}, /^unavailable/],
      [503, error('SlowDown'), {}, /^unavailable/],
      [500, 'x'.repeat(100_000), {}, /^unavailable.*exceeds 65536 bytes/],
      [200, 'the whole object', {}, /^unavailable.*exceeds 2 bytes/],
      [200, 'ab', {}, /^unavailable.*from position 0/],
      [200, 'ab', { 'content-range': 'bytes 5-6/9' }, /^ok/],
    ] as const) {
      fake.respondWith(status, body, headers);
      expect(await outcomeOf(store.get('key', 5, 2))).to.match(expected);
      expect(fake.requests.splice(0)).to.have.length(1);
    }
  });

  it('does not take any response with 200 for an upload or a complete listing', async () => {
    for (const body of [
      '',
      '<html/>',
      '<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>',
    ]) {
      fake.respondWith(200, body);
      expect(await outcomeOf(store.put('key', []))).to.match(/^rejected/);
      expect(await outcomeOf(store.list(''))).to.match(/^unavailable/);
    }
  });

  it('repeats a request only if the store has closed a reused connection', async () => {
    await store.delete('key');
    const { handle, requests } = fake;
    fake.handle = (request, ...rest) =>
      request.socket === requests[0]!.socket ? request.socket.destroy() : handle(request, ...rest);
    await store.put('key', [new Uint8Array(10)]);
    expect(requests).to.have.length(3);
    fake.handle = ({ socket }) => socket.destroy();
    expect(await outcomeOf(store.delete('key'))).to.match(/^unavailable/);
    expect(requests).to.have.length(5);
  });

  it('fails if a response is cut off or stalls', async () => {
    fake.handle = ({ socket }, response) =>
      response.writeHead(206, { 'content-length': 9 }).write('a', () => socket.destroy());
    expect(await outcomeOf(store.get('key', 0, 9))).to.match(/^unavailable/);
    fake.handle = (_, response) => response.writeHead(206).write('a');
    const impatient = await fake.connect({ 'remote.log.storage.request.timeout.ms': '30' });
    expect(await outcomeOf(impatient.get('key', 0, 9))).to.match(/^unavailable.*within 30 ms/);
  });

  it('trusts a private CA only if it is configured @extended', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'tidemark-ca-'));
    const authority = new Authority(folder, 'ca');
    const { key, certificate } = authority.issue({ commonName: 'store', names: ['127.0.0.1'] });
    const secure = await FakeServer.start(
      createServer({ key: await readFile(key), cert: await readFile(certificate) }),
    );
    const put = async (server: FakeServer, settings: Settings = {}): Promise<string> => {
      const client = await server.connect({
        'remote.log.storage.s3.endpoint': server.url.replace('http', 'https'),
        ...settings,
      });
      return outcomeOf(client.put('key', [new Uint8Array(10)]));
    };
    try {
      expect(await put(secure)).to.match(/^rejected.*not trusted.*truststore/);
      expect(await put(secure, { 'remote.log.storage.s3.ssl.truststore.location': authority.file })).to.equal(
        'ok',
      );
      expect(await put(fake)).to.match(/^rejected.*does not use TLS/);
    } finally {
      secure.close();
      await rm(folder, { recursive: true });
    }
  });

  it('chooses the address of the bucket', async () => {
    for (const [settings, environment, expected] of [
      [{}, { AWS_REGION: 'eu-west-1' }, 'https://bucket.s3.eu-west-1.amazonaws.com'],
      [
        { 'remote.log.storage.s3.region': 'cn-north-1' },
        { AWS_REGION: 'x' },
        'https://bucket.s3.cn-north-1.amazonaws.com.cn',
      ],
      [{ 'remote.log.storage.url': 's3://a.b' }, {}, 'https://s3.us-east-1.amazonaws.com/a.b'],
      [{}, { AWS_ENDPOINT_URL: 'http://store:9000/s3/' }, 'http://store:9000/s3/bucket'],
      [
        { 'remote.log.storage.s3.path.style': 'false' },
        { AWS_ENDPOINT_URL_S3: 'https://store' },
        'https://bucket.store',
      ],
    ] as const) {
      expect((await s3Options(configOf(settings), { ...KEYS, ...environment })).bucketUrl).to.equal(expected);
    }
  });
});
