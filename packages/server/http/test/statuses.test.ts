import { expect } from 'chai';
import { MAX_BLOCKED_MS } from '@tidemark/async';
import { errorTable, ThrottledError, TidemarkError, type ErrorName } from '@tidemark/core';
import { directCallOf } from '@tidemark/grpc';
import { until } from '../../../../test/eventually.ts';
import {
  HTTP_VERSIONS,
  parseEvents,
  type HttpClient,
} from '../../../../test/integration/http/http-client.ts';
import { MIB, post, postHead, RECORDS, TestListener, type TestListenerOptions } from './test-listener.ts';

const PRODUCE = { topic: 'orders', records: [{ value: 'YQ==' }] };
const TOKEN = Buffer.from('position');

for (const version of HTTP_VERSIONS) {
  describe(`the statuses of the HTTP API over ${version}`, () => {
    let server: TestListener;
    let client: HttpClient;

    async function start(options?: TestListenerOptions): Promise<void> {
      server = await TestListener.start(options);
      client = server.client({ version });
    }
    afterEach(() => server.stop());

    /**
     * Lets 16 requests wait for over a second, and makes `count` more with `late`. Returns the statuses of
     * the former, and the result of `late`. HTTP/2 is refused behind an old queue, and HTTP/1.1 after its own
     * wait.
     */
    async function overload<T>(
      early: () => Promise<{ status: number }>,
      late: () => Promise<T>,
      count: number,
    ) {
      const { scheduler, loop } = server;
      await client.post(RECORDS, 'first');
      const waiting = Array.from({ length: 16 }, early);
      await until(() => scheduler.waitingCount === 16);
      server.nowMs += 1_001;
      const result = late();
      await until(() => scheduler.waitingCount + scheduler.totals.refusedCount === 16 + count);
      server.nowMs += MAX_BLOCKED_MS + 1;
      while (!loop.isIdle) await loop.turn();
      return [(await Promise.all(waiting)).map(({ status }) => status), await result] as const;
    }

    const failWith = (name: ErrorName) => {
      server.onWrite = (write) => write.fail(new TidemarkError(name, 'the cause'));
      return client.post(RECORDS, 'a');
    };

    it('are 5xx for every error after which a write may be stored', async () => {
      await start();
      const retriable = (Object.keys(errorTable) as ErrorName[]).filter((name) => errorTable[name].retriable);
      const beforeAppend = /^(UNKNOWN_TOPIC|THROTTLING|RESOURCE_NOT_FOUND)/;
      const lostTrack = [
        'UNKNOWN_PRODUCER_ID',
        'OUT_OF_ORDER_SEQUENCE_NUMBER',
        'INVALID_PRODUCER_EPOCH',
      ] as const;
      for (const name of [...retriable.filter((each) => !beforeAppend.test(each)), ...lostTrack]) {
        const { status, json } = await failWith(name);
        expect(status, name).to.be.at.least(500);
        expect(json).to.include({ name, message: 'the cause' });
        expect(json.next).to.contain('Idempotency-Key');
      }
    });

    it('are 4xx for a refusal', async () => {
      await start();
      const expected = {
        INVALID_RECORD: 400,
        POLICY_VIOLATION: 400,
        SASL_AUTHENTICATION_FAILED: 401,
        TOPIC_AUTHORIZATION_FAILED: 403,
        UNKNOWN_TOPIC_OR_PARTITION: 404,
        MESSAGE_TOO_LARGE: 413,
        THROTTLING_QUOTA_EXCEEDED: 429,
      };
      for (const [name, status] of Object.entries(expected))
        expect((await failWith(name as ErrorName)).status, name).to.equal(status);
      server.onWrite = (write) => write.fail(new ThrottledError('wait', 2_001));
      expect((await client.post(RECORDS, 'a')).headers['retry-after']).to.equal('3');
    });

    it("are 200 only for a stored write, also if its body has gRPC's Content-Type", async () => {
      await start();
      const { status } = await client.post(RECORDS, 'a', { 'content-type': 'application/grpc+proto' });
      expect([status, server.writes.map(({ value }) => value)]).to.deep.equal([200, ['a']]);
    });

    it("keep gRPC's code in a call of Connect", async () => {
      await start();
      const expected = {
        MESSAGE_TOO_LARGE: [400, 'invalid_argument'],
        OUT_OF_ORDER_SEQUENCE_NUMBER: [400, 'failed_precondition'],
        PRODUCER_FENCED: [409, 'aborted'],
        REQUEST_TIMED_OUT: [503, 'unavailable'],
      };
      for (const [name, outcome] of Object.entries(expected)) {
        server.onWrite = (write) => write.fail(new TidemarkError(name as ErrorName, 'the cause'));
        const { status, json } = await client.call('RecordService/ProduceRecords', PRODUCE);
        expect([status, json.code]).to.deep.equal(outcome);
        expect(json.message).to.equal(`${name}: the cause`);
        expect(Buffer.from(json.details[0]!.value, 'base64').toString()).to.contain(name);
      }
    });

    it('are 504 at the time limit, which also cancels the call', async () => {
      await start();
      server.onWrite = () => undefined;
      const { status, json } = await client.post(RECORDS, 'a', { 'connect-timeout-ms': '20' });
      expect([status, json.code]).to.deep.equal([504, 'deadline_exceeded']);
      await until(() => server.writes.every(({ call }) => call.cancelled));
    });

    it('are 503, and not 429, if the node ends a begun write for lack of memory', async () => {
      await start();
      server.onWrite = ({ call }) => {
        const { memory } = directCallOf(call);
        setImmediate(() => memory!.end!(memory!.shortageError(1)));
      };
      const { status, json } = await client.post(RECORDS, 'a');
      expect([status, json.name]).to.deep.equal([503, 'NETWORK_EXCEPTION']);
    });

    it('are 429 if the gate refuses a write, which no handler then sees', async () => {
      await start({ isBusy: true });
      const [waiting, [refused, refusedCall]] = await overload(
        () => client.post(RECORDS, 'waiting'),
        () =>
          Promise.all([
            client.post(RECORDS, 'refused'),
            client.call('RecordService/ProduceRecords', PRODUCE),
          ]),
        2,
      );
      const { status, headers, json } = refused;
      expect([status, headers['retry-after'], json.name]).to.deep.equal([
        429,
        '1',
        'THROTTLING_QUOTA_EXCEEDED',
      ]);
      expect(refusedCall.json.code).to.equal('resource_exhausted');
      expect(waiting).to.deep.equal(Array(16).fill(200));
      expect(server.writes.map(({ value }) => value)).not.to.include('refused');
    });

    describe('of an event stream', () => {
      it('are 200 with a retry for a temporary error, and the event keeps the last ID', async () => {
        await start();
        for (const name of ['THROTTLING_QUOTA_EXCEEDED', 'NETWORK_EXCEPTION', 'REQUEST_TIMED_OUT'] as const) {
          server.onRead = (read) => read.fail(new TidemarkError(name));
          const { status, headers, text } = await client.request(RECORDS, {
            headers: { 'last-event-id': 'abcd' },
          });
          expect([status, headers['content-type']]).to.deep.equal([200, 'text/event-stream; charset=utf-8']);
          expect(text).to.match(
            new RegExp(`^retry: \\d+\\nevent: error\\nid: abcd\\ndata: .*"${name}".*\\n\\n$`),
          );
        }
      });

      it('are 200 with a retry if the gate refuses it', async () => {
        await start({ isBusy: true });
        server.onRead = (read) => read.fail(new TidemarkError('OFFSET_OUT_OF_RANGE'));
        const read = () => client.request(RECORDS);
        const [waiting, { status, text }] = await overload(read, read, 1);
        expect(status).to.equal(200);
        expect(text).to.match(/^retry: \d+\nevent: error\ndata: .*overloaded/);
        expect(waiting).to.deep.equal(Array(16).fill(400));
      });

      it('are 200 with the ID of the last sent event if the node has no memory for the next one', async () => {
        await start({ bufferBytes: MIB });
        server.onRead = (read) => {
          read.send({ started: {}, resumeToken: TOKEN });
          const records = [{ offset: 0, value: Buffer.alloc(2 * MIB, 'x') }];
          read.send({ records: { records }, resumeToken: Buffer.from('after the record') });
        };
        const id = TOKEN.toString('base64url');
        expect((await client.allEvents(RECORDS)).map((event) => [event.name, event.id])).to.deep.equal([
          ['started', id],
          ['error', id],
        ]);
      });

      it('cannot change after the first event, so a later error is an event', async () => {
        await start();
        server.onRead = (read) => {
          read.send({ started: {}, resumeToken: TOKEN });
          read.send({ heartbeat: {} });
          read.fail(new TidemarkError('UNKNOWN_TOPIC_ID'));
        };
        const { status, body } = await client.open(RECORDS);
        const seen: unknown[] = [];
        for await (const { name, id } of parseEvents(body)) seen.push([name, id]);
        const id = TOKEN.toString('base64url');
        expect([status, seen]).to.deep.equal([
          200,
          [
            ['started', id],
            ['error', id],
          ],
        ]);
      });
    });
  });
}

describe('an HTTP/1.1 write that meets an old queue', () => {
  const ORIGIN = 'https://shop.example';
  let server: TestListener;

  beforeEach(async () => {
    server = await TestListener.start({ isBusy: true, allowedOrigins: [ORIGIN] });
    await server.client().post(RECORDS, 'first');
    await Promise.all(Array.from({ length: 16 }, () => server.raw(post('waiting'))));
    await until(() => server.scheduler.waitingCount === 16);
    server.nowMs += MAX_BLOCKED_MS;
  });
  afterEach(() => server.stop());

  it('is refused before its body, and its connection serves the next one', async () => {
    const body = post('smuggled');
    const connection = await server.raw(postHead(`content-length: ${body.length}`, `origin: ${ORIGIN}`));
    await until(() => connection.statuses.length === 1);
    expect(connection.text).to.contain(`access-control-allow-origin: ${ORIGIN}`);
    while (!server.loop.isIdle) await server.loop.turn();
    connection.socket.write(body + post('next'));
    await until(() => connection.statuses.length === 2);
    expect(connection.statuses).to.deep.equal([429, 200]);
    expect(server.writes.slice(17).map(({ value }) => value)).to.deep.equal(['next']);
  });

  it('is not refused if another client has sent it', async () => {
    const connection = await server.raw(postHead('content-length: 0', 'tidemark-client-id: other'));
    await until(() => server.scheduler.waitingCount === 17);
    while (!server.loop.isIdle) await server.loop.turn();
    await until(() => connection.statuses.length === 1);
    expect(connection.statuses).to.deep.equal([200]);
  });
});
