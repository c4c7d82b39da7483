// A listener whose scheduler runs on a clock and in turns that the test controls.

import { once } from 'node:events';
import { connect, type ClientHttp2Session, type Http2Session, type IncomingHttpHeaders } from 'node:http2';
import { status, type sendUnaryData, type ServerDuplexStream, type ServerUnaryCall } from '@grpc/grpc-js';
import { expect } from 'chai';
import { TURN_MS, WorkScheduler } from '@tidemark/async';
import type { Clock } from '@tidemark/core';
import { defaultGrpcLimits, GrpcListener, takeRequest, type CallScheduling } from '@tidemark/grpc';
import { until } from '../../../../test/eventually.ts';
import { ManualLoop } from '../../../foundation/async/test/manual-loop.ts';
import { baseCallOfHandler } from '../src/grpc-internals/server-call.ts';

const same = (bytes: Buffer): Buffer => bytes;
const method = (name: string, isStream: boolean) => ({
  path: `/Test/${name}`,
  requestStream: isStream,
  responseStream: isStream,
  requestSerialize: same,
  requestDeserialize: same,
  responseSerialize: same,
  responseDeserialize: same,
});

function frame(text: string): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(5), Buffer.from(text)]);
  bytes.writeUInt32BE(text.length, 1);
  return bytes;
}

describe('a listener whose node is busy', () => {
  let nowMs: number;
  let loop: ManualLoop;
  let scheduler: WorkScheduler;
  let listener: GrpcListener;
  let session: ClientHttp2Session;
  let serverSession: Http2Session;
  let seen: string[];
  let timeoutsMs: number[];

  /** Each request uses up a turn. */
  const work = (message: Buffer): void => {
    seen.push(String(message));
    nowMs += TURN_MS;
  };

  function* decodeLong(bytes: Buffer): Generator<undefined, Buffer> {
    for (let count = 0; count < 2; count++) {
      work(Buffer.from('slice'));
      yield;
    }
    return bytes;
  }

  async function start(more: Partial<CallScheduling> = {}): Promise<void> {
    [nowMs, loop, seen, timeoutsMs] = [0, new ManualLoop(), [], []];
    scheduler = new WorkScheduler({ monotonicMs: () => nowMs } as Clock, loop);
    const scheduling = { scheduler, isUrgent: (name: string) => name === 'Commit', ...more };
    listener = new GrpcListener({ ...defaultGrpcLimits, scheduling });
    const port = await listener.listen('127.0.0.1', 0);
    const Single = (call: ServerUnaryCall<Buffer, Buffer>, respond: sendUnaryData<Buffer>): void => {
      serverSession = baseCallOfHandler(call).stream.session!;
      timeoutsMs.push(Number(call.getDeadline()) - Date.now());
      work(takeRequest(call));
      respond(null, Buffer.alloc(0));
    };
    const Stream = (call: ServerDuplexStream<Buffer, Buffer>) =>
      call.on('data', work).on('end', () => call.end());
    const service = {
      Single: method('Single', false),
      Commit: method('Commit', false),
      Stream: {
        ...method('Stream', true),
        requestSteps: (bytes: Buffer) => (String(bytes) === 'long' ? decodeLong(bytes) : undefined),
      },
    };
    listener.serve([[service, { Single, Commit: Single, Stream }]]);
    session = connect(`http://127.0.0.1:${port}`);
    await once(session, 'remoteSettings');
  }

  afterEach(async () => {
    session.destroy();
    await listener.close(0);
  });

  const open = (name: string, headers = {}) =>
    session.request({
      ':method': 'POST',
      ':path': `/Test/${name}`,
      'content-type': 'application/grpc',
      ...headers,
    });

  /** Resolves with the headers and trailers of the response. */
  async function send(name: string, texts: readonly string[], headers = {}): Promise<IncomingHttpHeaders> {
    const received = {};
    const stream = open(name, headers)
      .resume()
      .end(Buffer.concat(texts.map(frame)));
    for (const event of ['response', 'trailers'])
      stream.on(event, (each: object) => Object.assign(received, each));
    await once(stream, 'close');
    return received;
  }

  /** Resolves when the server has read all that was sent. */
  const arrived = () => new Promise((resolve) => setImmediate(() => session.ping(resolve)));

  async function turn(): Promise<void> {
    await arrived();
    await loop.turn();
    await arrived();
  }

  it('starts one costly call in each turn', async () => {
    await start();
    const sent = ['a', 'b', 'c'].map((text) => send('Single', [text]));
    await until(() => seen.length === 1 && scheduler.waitingCount === 2);
    await turn();
    expect(seen).to.deep.equal(['a', 'b']);
    await turn();
    expect((await Promise.all(sent)).map((each) => each['grpc-status'])).to.deep.equal(['0', '0', '0']);
  });

  it('decodes a long message of a stream in several turns, and lets no other one overtake it', async () => {
    await start();
    const sent = send('Stream', ['long', 'short']);
    await until(() => scheduler.waitingCount === 1);
    expect(seen).to.deep.equal(['slice']);
    while (!loop.isIdle) await turn();
    expect([(await sent)['grpc-status'], seen]).to.deep.equal(['0', ['slice', 'slice', 'long', 'short']]);
  });

  it('lets the messages of a stream wait however long, and ends the stream after the last one', async () => {
    await start();
    const sent = send('Stream', ['a', 'b', 'c'], { 'grpc-timeout': '1H' });
    await until(() => scheduler.waitingCount === 1);
    expect(seen).to.deep.equal(['a']);
    nowMs += 3_000_000;
    await turn();
    expect(seen).to.deep.equal(['a', 'b']);
    while (!loop.isIdle) await turn();
    expect([(await sent)['grpc-status'], seen]).to.deep.equal(['0', ['a', 'b', 'c']]);
  });

  it('refuses a call behind an old queue with a pushback, but not a commit or another client of a proxy', async () => {
    await start();
    await send('Single', ['first']);
    const sent = Array.from({ length: 16 }, () => send('Single', ['waiting']));
    await until(() => scheduler.waitingCount === 16);
    nowMs += 1_001;
    const refusal = await send('Single', ['refused']);
    expect(refusal['grpc-status']).to.equal(`${status.RESOURCE_EXHAUSTED}`);
    expect(decodeURI(String(refusal['grpc-message']))).to.match(
      /^THROTTLING_QUOTA_EXCEEDED: this node is overloaded/,
    );
    expect(Number(refusal['grpc-retry-pushback-ms'])).to.be.within(250, 1_000);
    expect(refusal).to.have.property('grpc-status-details-bin');
    sent.push(send('Commit', ['commit']), send('Single', ['other'], { 'x-forwarded-for': '10.0.0.7' }));
    await until(() => scheduler.waitingCount === 18);
    while (!loop.isIdle) await turn();
    await Promise.all(sent);
    expect(seen.slice(0, 5)).to.deep.equal(['first', 'commit', 'waiting', 'other', 'waiting']);
  });

  it('counts the wait against the deadline, and starts no call that has lost half of it or was cancelled', async () => {
    await start();
    await send('Single', ['first']);
    const cancelled = open('Single')
      .on('error', () => undefined)
      .end(frame('cancelled'));
    const sent = [
      send('Single', ['late'], { 'grpc-timeout': '1H' }),
      send('Single', ['timely'], { 'grpc-timeout': '3H' }),
    ];
    await until(() => scheduler.waitingCount === 3);
    cancelled.destroy(new Error('cancelled'));
    nowMs += 3_600_000;
    await turn();
    expect((await Promise.all(sent)).map((each) => each['grpc-status'])).to.deep.equal(['8', '0']);
    expect(seen).to.deep.equal(['first', 'timely']);
    expect(timeoutsMs[1]).to.be.within(3_600_000, 2 * 3_600_000);
  });

  it('refuses a call whose request arrives when the node has become busy', async () => {
    await start();
    const early = open('Single', { 'grpc-timeout': '1H' });
    await arrived();
    await send('Single', ['first']);
    const responded = once(early.end(frame('late')), 'response');
    await until(() => scheduler.waitingCount === 1);
    nowMs += 3_000_000;
    await turn();
    expect((await responded)[0])
      .to.include({ 'grpc-status': '8' })
      .and.have.property('grpc-retry-pushback-ms');
    expect(seen).to.deep.equal(['first']);
  });

  it('never refuses a call that another node has forwarded', async () => {
    await start({ forwardedFlow: () => ({ owner: 'a client', lane: '' }) });
    await send('Single', ['first']);
    const sent = Array.from({ length: 16 }, () => send('Single', ['a']));
    await until(() => scheduler.waitingCount === 16);
    nowMs += 60_000;
    sent.push(send('Single', ['b']));
    await until(() => scheduler.waitingCount === 17);
    while (!loop.isIdle) await turn();
    expect((await Promise.all(sent)).map((each) => each['grpc-status'])).to.deep.equal(sent.map(() => '0'));
  });

  it('keeps the connection of a client that cancels many calls', async () => {
    await start();
    // Node 20 has a fixed limit of 1,000.
    const count = Number.parseInt(process.versions.node, 10) >= 22 ? 1_500 : 500;
    for (let cancelled = 0; cancelled < count; cancelled += 100) {
      const streams = Array.from({ length: 100 }, () => open('Stream').on('error', () => undefined));
      await arrived();
      for (const stream of streams) stream.destroy(new Error('cancelled'));
    }
    expect(await send('Single', ['a'])).to.include({ 'grpc-status': '0' });
  });

  it('keeps a connection whose calls were already on their way each time that it was held', async () => {
    await start();
    await send('Single', ['first']);
    await turn();
    for (let round = 0; round < 4; round++) {
      const sent = Array.from({ length: 300 }, () => send('Single', ['refused']));
      serverSession.settings({ maxConcurrentStreams: 0 });
      await Promise.allSettled(sent);
      serverSession.settings({ maxConcurrentStreams: 1_000 });
      await until(() => session.remoteSettings.maxConcurrentStreams !== 0);
    }
    await send('Single', ['last']);
    expect(seen).to.deep.equal(['first', 'last']);
  });

  it('serves a call without a deadline if its timeout is beyond 24 days', async () => {
    await start();
    for (const days of [24, 25, 36_500]) {
      await send('Single', [''], { 'grpc-timeout': `${24 * days}H` });
      await turn();
    }
    expect(timeoutsMs.map(Number.isFinite)).to.deep.equal([true, false, false]);
  });
});
