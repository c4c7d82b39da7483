// A flood of costly requests must not keep the event loop from heartbeats and other clients.

import { once } from 'node:events';
import { connect, type ClientHttp2Session } from 'node:http2';
import type { ServerDuplexStream, ServerUnaryCall, sendUnaryData } from '@grpc/grpc-js';
import { expect } from 'chai';
import { defaultGrpcLimits, GrpcListener, takeRequest } from '@tidemark/grpc';
import { MAX_TURN_MS, RequestPacer, SMALL_REQUEST_BYTES } from '../src/server/request-pacer.ts';

const LARGE = SMALL_REQUEST_BYTES + 1;
const nextTurn = (): Promise<void> => new Promise(setImmediate);

describe('the pacer of large requests', () => {
  let nowMs: number;
  let pacer: RequestPacer;
  let started: string[];

  /** The work happens in a microtask, like most of the work of a handler. */
  const submit = (name: string, costMs: number, sizeBytes = LARGE): (() => void) => {
    const start = (): void => {
      started.push(name);
      void Promise.resolve()
        .then(() => undefined)
        .then(() => (nowMs += costMs));
    };
    if (pacer.admit(sizeBytes, start)) start();
    return start;
  };

  beforeEach(() => {
    [nowMs, started] = [0, []];
    pacer = new RequestPacer(() => nowMs);
  });

  it('delays nothing while a turn has time, and small requests never', () => {
    submit('first', 0);
    nowMs += MAX_TURN_MS - 1;
    submit('second', 0);
    nowMs += 1;
    pacer.cancel(submit('late', 0));
    submit('small', 0, SMALL_REQUEST_BYTES);
    expect(started).to.deep.equal(['first', 'second', 'small']);
  });

  it('starts as many waiting requests in each turn as fit, in their order', async () => {
    submit('first', 0);
    nowMs += MAX_TURN_MS;
    for (const name of ['a', 'b', 'c']) submit(name, MAX_TURN_MS / 2);
    pacer.cancel(submit('cancelled', 0));
    await nextTurn();
    submit('d', 0);
    expect(started).to.deep.equal(['first', 'a', 'b']);
    await nextTurn();
    expect(started).to.deep.equal(['first', 'a', 'b', 'c', 'd']);
  });
});

describe('a listener under a flood of costly requests', () => {
  const COUNT = 3;
  const same = (bytes: Buffer): Buffer => bytes;
  const method = (name: string, isStream: boolean) => ({
    path: `/Flood/${name}`,
    requestStream: isStream,
    responseStream: isStream,
    requestSerialize: same,
    requestDeserialize: same,
    responseSerialize: same,
    responseDeserialize: same,
  });
  let listener: GrpcListener;
  let session: ClientHttp2Session;
  let seen: string[];

  /** Blocks the thread for longer than the limit of a turn, and notes when the turn has ended. */
  const work = (message: Buffer): void => {
    seen.push(`request ${message[0]!}`);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, MAX_TURN_MS + 5);
    setTimeout(() => seen.push('timer'), 0);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2);
  };
  const frame = (at: number): Buffer => {
    const bytes = Buffer.concat([Buffer.alloc(5), Buffer.alloc(LARGE, at)]);
    bytes.writeUInt32BE(LARGE, 1);
    return bytes;
  };
  const send = (name: string, bytes: Buffer): Promise<unknown> => {
    const headers = { ':method': 'POST', ':path': `/Flood/${name}`, 'content-type': 'application/grpc' };
    return once(session.request(headers).resume().end(bytes), 'close');
  };
  const expectTimerBeforeLast = (): void => {
    const requests = seen.filter((each) => each !== 'timer');
    expect(requests).to.deep.equal(['request 0', 'request 1', 'request 2']);
    expect(seen.indexOf('timer')).to.be.within(1, seen.indexOf('request 2'));
  };

  beforeEach(async () => {
    seen = [];
    listener = new GrpcListener(defaultGrpcLimits);
    const port = await listener.listen('127.0.0.1', 0);
    const handlers = {
      Single: (call: ServerUnaryCall<Buffer, Buffer>, respond: sendUnaryData<Buffer>) => {
        work(takeRequest(call));
        respond(null, Buffer.alloc(0));
      },
      Stream: (call: ServerDuplexStream<Buffer, Buffer>) => call.on('data', work).on('end', () => call.end()),
    };
    listener.serve([[{ Single: method('Single', false), Stream: method('Stream', true) }, handlers]]);
    session = connect(`http://127.0.0.1:${port}`);
    await once(session, 'remoteSettings');
  });

  afterEach(async () => {
    session.destroy();
    await listener.close(0);
  });

  it('runs its timers between unary calls', async () => {
    await Promise.all(Array.from({ length: COUNT }, (_, at) => send('Single', frame(at))));
    expectTimerBeforeLast();
  });

  it('runs its timers between the messages of a stream, and ends the stream after the last one', async () => {
    await send('Stream', Buffer.concat(Array.from({ length: COUNT }, (_, at) => frame(at))));
    expectTimerBeforeLast();
  });
});
