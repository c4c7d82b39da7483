// Downloads into the buffer of the caller, which do not go through node:http.
import { randomBytes } from 'node:crypto';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { ObjectStore } from '@tidemark/core';
import { Authority } from '../../../../test/integration/certificates.ts';
import { FakeServer, outcomeOf } from './fake-server.ts';

const OBJECT = randomBytes(3_000_001);

describe('a download into a buffer', () => {
  let fake: FakeServer;
  let store: ObjectStore;
  beforeEach(async () => {
    fake = await FakeServer.start();
    store = await fake.connect();
  });
  afterEach(() => fake.close());

  const serveRange: FakeServer['handle'] = ({ headers }, response) => {
    const [from, to] = headers.range!.match(/\d+/g)!.map(Number) as [number, number];
    const head = { 'content-range': `bytes ${from}-${to}/*`, 'content-length': to + 1 - from };
    response.writeHead(206, head).end(OBJECT.subarray(from, to + 1));
  };

  /** The bytes around the buffer must stay as they are. */
  async function expectRange(client: ObjectStore, position: number, length: number): Promise<void> {
    const memory = Buffer.alloc(length + 2);
    await client.get('key', position, length, memory.subarray(1, -1));
    const expected = Buffer.concat([
      Buffer.of(0),
      OBJECT.subarray(position, position + length),
      Buffer.of(0),
    ]);
    expect(memory.equals(expected), `${length} bytes from ${position}`).to.equal(true);
  }

  async function expectRanges(server: FakeServer, client: ObjectStore): Promise<void> {
    server.handle = serveRange;
    const lengths = [1, 16_384, 262_145, 3_000_000];
    for (const position of [0, 1])
      await Promise.all(lengths.map((length) => expectRange(client, position, length)));
    expect(server.requests).to.have.length(2 * lengths.length);
    expect(new Set(server.requests.map(({ socket }) => socket)).size).to.equal(lengths.length);
  }

  it('reads concurrent ranges of any size, and reuses its connections', () => expectRanges(fake, store));

  it('does the same with TLS, if it trusts the certificate @extended', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'tidemark-ca-'));
    const authority = new Authority(folder, 'ca');
    const { key, certificate } = authority.issue({ commonName: 'store', names: ['127.0.0.1'] });
    const secure = await FakeServer.start(
      createServer({ key: await readFile(key), cert: await readFile(certificate) }),
    );
    const endpoint = { 'remote.log.storage.s3.endpoint': secure.url.replace('http', 'https') };
    try {
      expect(await outcomeOf(expectRange(await secure.connect(endpoint), 0, 1))).to.match(
        /^rejected.*not trusted/,
      );
      const trust = { 'remote.log.storage.s3.ssl.truststore.location': authority.file };
      await expectRanges(secure, await secure.connect({ ...endpoint, ...trust }));
    } finally {
      secure.close();
      await rm(folder, { recursive: true });
    }
  });

  it('reads a head that arrives in pieces', async () => {
    const bytes = Buffer.concat([
      Buffer.from('HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n'),
      OBJECT.subarray(0, 3),
    ]);
    fake.handle = ({ socket }) => {
      const write = (at: number): void => {
        if (at < bytes.length) socket.write(bytes.subarray(at, at + 1), () => setImmediate(write, at + 1));
      };
      write(0);
    };
    await expectRange(store, 0, 3);
    expect(fake.requests).to.have.length(1);
  });

  it('leaves errors, chunks and wrong lengths to node:http', async () => {
    fake.respondWith(404, '<Error><Code>NoSuchKey</Code></Error>', { 'content-length': '37' });
    expect(await outcomeOf(expectRange(store, 0, 37))).to.match(/^not_found/);
    fake.handle = (_, response) => response.writeHead(206).end(OBJECT.subarray(0, 100));
    await expectRange(store, 0, 100);
    fake.respondWith(200, 'too long', { 'content-length': '8' });
    expect(await outcomeOf(expectRange(store, 0, 3))).to.match(/^unavailable.*exceeds 3 bytes/);
  });

  it('is repeated if the store has closed a reused connection, and fails if the body is cut off or stalls', async () => {
    fake.handle = serveRange;
    await expectRange(store, 0, 9);
    const reused = fake.requests[0]!.socket;
    fake.handle = (request, ...rest) =>
      request.socket === reused ? reused.destroy() : serveRange(request, ...rest);
    await expectRange(store, 0, 9);
    fake.handle = ({ socket }, response) =>
      response.writeHead(206, { 'content-length': 9 }).write('a', () => socket.destroy());
    expect(await outcomeOf(expectRange(store, 0, 9))).to.match(/^unavailable/);
    expect(fake.requests).to.have.length(4);
    fake.handle = (_, response) => response.writeHead(206, { 'content-length': 9 }).write('a');
    const impatient = await fake.connect({ 'remote.log.storage.request.timeout.ms': '30' });
    expect(await outcomeOf(expectRange(impatient, 0, 9))).to.match(/^unavailable.*within 30 ms/);
  });
});
