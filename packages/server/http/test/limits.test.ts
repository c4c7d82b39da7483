import { once } from 'node:events';
import { connect, constants } from 'node:http2';
import { gzipSync } from 'node:zlib';
import { expect } from 'chai';
import { until } from '../../../../test/eventually.ts';
import { HTTP_VERSIONS } from '../../../../test/integration/http/http-client.ts';
import { MAX_JSON_VALUES } from '../src/connect/json-size.ts';
import { MAX_HEADER_BYTES, MAX_HEADER_COUNT, MAX_PIPELINED } from '../src/transport/http1-connection.ts';
import { MIB, post, postHead, RECORDS, TestListener } from './test-listener.ts';

const CHUNKED = postHead('transfer-encoding: chunked');
const chunk = (text: string): string => `${text.length.toString(16)}\r\n${text}\r\n`;

describe('the limits of the HTTP API', () => {
  let server: TestListener;
  afterEach(() => server.stop());
  const values = (): string[] => server.writes.map(({ value }) => value);

  for (const version of HTTP_VERSIONS) {
    it(`refuse a large body, also after decompression, over ${version}`, async () => {
      server = await TestListener.start({ maxRequestBytes: 1_000 });
      const client = server.client({ version });
      const gzip = { 'content-encoding': 'gzip' };
      const statuses = [
        await client.post(RECORDS, 'x'.repeat(1_001)),
        await client.post(RECORDS, gzipSync('x'.repeat(1_001)), gzip),
        await client.post(RECORDS, 'plain', gzip),
        await client.post(RECORDS, 'plain', { 'content-encoding': 'br' }),
        await client.post(RECORDS, gzipSync('x'.repeat(1_000)), gzip),
      ].map(({ status }) => status);
      expect(statuses).to.deep.equal([413, 413, 400, 415, 200]);
      expect(values()).to.deep.equal(['x'.repeat(1_000)]);
    });

    it(`refuse a body for which the node has no memory, over ${version}`, async () => {
      server = await TestListener.start({ bufferBytes: MIB });
      const client = server.client({ version });
      const { status, json } = await client.post(RECORDS, Buffer.alloc(2 * MIB));
      expect([status, json.name]).to.deep.equal([429, 'THROTTLING_QUOTA_EXCEEDED']);
      expect((await client.post(RECORDS, 'small')).status).to.equal(200);
      expect(values()).to.deep.equal(['small']);
    });

    it(`charge unread events, and slow their handler down, over ${version}`, async () => {
      server = await TestListener.start();
      const value = Buffer.alloc(8 * MIB, 'x');
      let writtenCount = 0;
      server.onRead = (read) => {
        for (const offset of [0, 1, 2])
          read.send({ records: { records: [{ offset, value }] } }, () => writtenCount++);
      };
      const { body } = await server.client({ version }).open(RECORDS);
      expect(writtenCount).to.be.below(3);
      expect(server.usedBytes).to.be.above(8 * MIB);
      body.resume();
      await until(() => writtenCount === 3);
      expect(server.usedBytes).to.be.below(MIB);
      body.destroy();
      await until(() => server.reads[0]!.call.cancelled);
    });
  }

  it('count the values and levels of JSON before it is parsed', async () => {
    server = await TestListener.start();
    const client = server.client();
    const send = async (body: string) =>
      (
        await client.post('/tidemark.v1.RecordService/ProduceRecords', body, {
          'content-type': 'application/json',
        })
      ).json;
    const records = (count: number): string => JSON.stringify({ records: Array(count).fill({}) });
    expect((await send(records(MAX_JSON_VALUES))).message).to.match(/MESSAGE_TOO_LARGE: .* values, above/);
    expect((await send('['.repeat(40))).message).to.contain('levels');
    expect((await send(`"${'x'.repeat(MIB)}"`)).message).to.contain(`above the limit of ${MIB}`);
    const topic = '\\"[{,'.repeat(MAX_JSON_VALUES);
    expect(await send(JSON.stringify({ topic }))).to.have.property('receipts');
    expect(server.writes.map(({ request }) => request.topic)).to.deep.equal([topic]);
  });

  it('charge a body without Content-Length while it arrives, and end an endless one', async () => {
    server = await TestListener.start({ maxRequestBytes: MIB });
    const raw = await server.raw(`${CHUNKED}${chunk('x'.repeat(MIB / 2))}`);
    await until(() => server.memory.total.buffers.usedBytes > MIB / 2);
    raw.socket.write(chunk('x'.repeat(MIB)));
    await until(() => raw.statuses.length > 0);
    expect([raw.statuses, values()]).to.deep.equal([[413], []]);
    await until(() => server.usedBytes < MIB / 8);
  });

  it('refuse a body in tiny pieces', async () => {
    server = await TestListener.start();
    const raw = await server.raw(CHUNKED);
    // Node 26 joins the chunks that it reads together, so each one gets a turn of its own.
    while (raw.statuses.length === 0) {
      raw.socket.write(chunk('x'));
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect([raw.statuses, values()]).to.deep.equal([[400], []]);
  });

  it('ask for a body only if they would accept it', async () => {
    server = await TestListener.start({ maxRequestBytes: 10 });
    const large = await server.raw(postHead('expect: 100-continue', 'content-length: 11'));
    const small = await server.raw(postHead('expect: 100-continue', 'content-length: 1'));
    await until(() => small.statuses.length > 0);
    small.socket.write('a');
    await large.closed;
    await until(() => small.statuses.length > 1);
    expect([large.statuses, small.statuses]).to.deep.equal([[413], [100, 200]]);
  });

  it('close a connection that is silent, or whose headers or body stop', async () => {
    server = await TestListener.start({ beginTimeoutMs: 40 });
    const texts = ['', 'PO', 'POST /v1', `${postHead('content-length: 2')}a`];
    const connections = await Promise.all(texts.map((text) => server.raw(text)));
    await Promise.all(connections.map(({ closed }) => closed));
    // On a busy machine, the first limit can end a connection before its bytes are read.
    for (const { statuses } of connections) expect([408]).to.include.members(statuses);
    expect(values()).to.deep.equal([]);
  });

  it('close an idle connection, but none that waits for its handler', async () => {
    server = await TestListener.start({ maxIdleMs: 200 });
    server.onWrite = () => undefined;
    const waiting = await server.raw(post('a'));
    await until(() => values().length === 1);
    await (
      await server.raw('GET / HTTP/1.1\r\n\r\n')
    ).closed;
    server.writes[0]!.confirm();
    await waiting.closed;
    expect(waiting.statuses).to.deep.equal([200]);
  });

  it('refuse large headers and malformed requests with JSON', async () => {
    server = await TestListener.start();
    const large = await server.raw(postHead(`x-padding: ${'x'.repeat(MAX_HEADER_BYTES)}`));
    const ambiguous = await server.raw(postHead('content-length: 1', 'transfer-encoding: chunked'));
    const broken = await server.raw(`${CHUNKED}${chunk('a')}no size\r\n`);
    for (const { closed } of [large, ambiguous, broken]) await closed;
    expect([large, ambiguous, broken].map(({ statuses }) => statuses)).to.deep.equal([[431], [400], [400]]);
    expect(JSON.parse(broken.text.split('\r\n\r\n')[1]!)).to.have.keys('code', 'name', 'message', 'next');
    expect(values()).to.deep.equal([]);
  });

  it('refuse a request whose last headers or whose transfer coding would be ignored', async () => {
    server = await TestListener.start();
    const withHeaders = (count: number): string =>
      `${postHead('content-length: 1', ...Array<string>(count - 3).fill('a: b'), 'idempotency-key: k')}a`;
    const texts = [MAX_HEADER_COUNT, MAX_HEADER_COUNT + 1, 2_500].map(withHeaders);
    texts.push(`${postHead('transfer-encoding: gzip, chunked')}${chunk('a')}${chunk('')}`);
    const connections = await Promise.all(texts.map((text) => server.raw(text)));
    await until(() => connections.every(({ statuses }) => statuses.length > 0));
    expect(connections.flatMap(({ statuses }) => statuses)).to.deep.equal([200, 431, 431, 400]);
    expect(server.writes.map(({ request }) => request.records[0]!.id)).to.deep.equal(['k']);
  });

  describe('for a request that is cut off', () => {
    it('store nothing over HTTP/1.1', async () => {
      server = await TestListener.start();
      const raw = await server.raw(`${CHUNKED}${chunk('half')}`);
      raw.socket.end();
      await raw.closed;
      expect(values()).to.deep.equal([]);
    });

    it('store nothing over HTTP/2, where Node ends the body of a reset stream', async () => {
      server = await TestListener.start();
      const session = connect(`http://127.0.0.1:${server.port}`);
      const stream = session.request({ ':method': 'POST', ':path': RECORDS }).on('error', () => undefined);
      await new Promise((resolve) => stream.write('half', resolve));
      await new Promise((resolve) => session.ping(resolve));
      // Unlike `close`, this resets the stream without ending its body first.
      stream.destroy();
      expect(stream.rstCode).to.equal(constants.NGHTTP2_NO_ERROR);
      await once(session.request({ ':method': 'POST', ':path': RECORDS }).end('whole').resume(), 'close');
      session.close();
      expect(values()).to.deep.equal(['whole']);
    });
  });

  describe('for pipelined requests', () => {
    it('run one at a time, in order', async () => {
      server = await TestListener.start();
      server.onWrite = () => undefined;
      const raw = await server.raw(post('a') + post('b') + post('c'));
      for (const count of [1, 2, 3]) {
        await until(() => values().length >= count);
        expect(values()).to.deep.equal(['a', 'b', 'c'].slice(0, count));
        server.writes.at(-1)!.confirm();
      }
      await until(() => raw.statuses.length === 3);
      expect(raw.text.match(/"offset":\d/g)).to.deep.equal(['"offset":0', '"offset":1', '"offset":2']);
    });

    it('close a connection with too many', async () => {
      server = await TestListener.start();
      server.onWrite = () => undefined;
      const raw = await server.raw(post('a').repeat(MAX_PIPELINED + 1));
      await raw.closed;
      expect(values().length).to.be.at.most(1);
    });

    it('include those with an unknown Expect header, which is ignored as in HTTP/2', async () => {
      server = await TestListener.start();
      const request = `${postHead('expect: other', 'content-length: 1')}a`;
      const raw = await server.raw(request);
      await until(() => raw.statuses.length > 0);
      expect([raw.statuses, values()]).to.deep.equal([[200], ['a']]);
      server.onWrite = () => undefined;
      raw.socket.write(request.repeat(MAX_PIPELINED + 1));
      await raw.closed;
    });

    it('give a running write no 400 for the malformed request behind it', async () => {
      server = await TestListener.start();
      server.onWrite = () => undefined;
      const raw = await server.raw(post('a'));
      await until(() => values().length === 1);
      raw.socket.write('not HTTP\r\n\r\n');
      await raw.closed;
      expect(raw.text).to.equal('');
    });
  });

  it('let a running write finish at a shutdown, and close other connections at once', async () => {
    server = await TestListener.start();
    const [idle, silent] = [await server.raw(post('a')), await server.raw('')];
    await until(() => idle.statuses.length === 1);
    server.onWrite = () => undefined;
    const running = await server.raw(post('b') + post('c'));
    await until(() => values().length === 2);
    const closing = server.listener.close(600_000);
    await Promise.all([idle.closed, silent.closed]);
    server.writes[1]!.confirm();
    await Promise.all([closing, running.closed]);
    expect([running.statuses, values()]).to.deep.equal([[200], ['a', 'b']]);
    expect(running.text).to.match(/^connection: close/im);
  });

  it('recognize a request whose first bytes arrive one by one', async () => {
    server = await TestListener.start();
    const raw = await server.raw('P');
    await until(() => server.usedBytes > 0);
    raw.socket.write(post('a').slice(1));
    await until(() => raw.statuses.length === 1);
    expect(values()).to.deep.equal(['a']);
  });
});
