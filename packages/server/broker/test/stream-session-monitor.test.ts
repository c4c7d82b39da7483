import { EventEmitter } from 'node:events';
import { constants } from 'node:http2';
import { status } from '@grpc/grpc-js';
import { expect } from 'chai';
import { SimClock } from '@tidemark/simulation';
import type { AnyServerCall } from '../src/security/auth-interceptor.ts';
import { StreamSessionMonitor } from '../src/security/stream-session-monitor.ts';
import type { TokenSession, TokenSessions } from '../src/security/token-sessions.ts';

describe('streams with an expired session', () => {
  const session = {} as TokenSession;
  let isGood: boolean;
  let isRenewable: boolean;
  let clock: SimClock;
  let streams: StreamSessionMonitor;
  const notified: unknown[] = [];
  const resets: number[] = [];

  /** The parts of a grpc-js call that StreamSessionMonitor uses. */
  const watched = (): EventEmitter => {
    const call = new EventEmitter();
    call.on('error', ({ code }: { code: number }) => notified.push(code));
    Object.assign(call, { call: { stream: { close: (code: number) => resets.push(code) } } });
    streams.watch(call as unknown as AnyServerCall, session);
    return call;
  };

  beforeEach(() => {
    isGood = true;
    isRenewable = false;
    clock = new SimClock();
    streams = new StreamSessionMonitor(clock, {
      isGood: () => isGood,
      isRenewable: () => isRenewable,
    } as unknown as TokenSessions);
    notified.length = 0;
    resets.length = 0;
  });
  afterEach(() => {
    streams.close();
  });

  it('receive UNAVAILABLE if the client can log in again', async () => {
    watched();
    [isGood, isRenewable] = [false, true];
    await clock.advance(1_000);
    expect(notified).to.deep.equal([status.UNAVAILABLE]);
  });

  it('receive UNAUTHENTICATED once and end if the user was deleted', async () => {
    const call = watched();
    await clock.advance(5_000);
    expect(notified).to.deep.equal([]);
    isGood = false;
    await clock.advance(1_000);
    expect(notified).to.deep.equal([status.UNAUTHENTICATED]);
    call.emit('cancelled');
    await clock.advance(5_000);
    expect([notified.length, resets]).to.deep.equal([1, []]);
  });

  it('are reset if the client does not read the status', async () => {
    watched();
    isGood = false;
    await clock.advance(2_000);
    expect(notified).to.deep.equal([status.UNAUTHENTICATED]);
    expect(resets).to.deep.equal([constants.NGHTTP2_ENHANCE_YOUR_CALM]);
    await clock.advance(5_000);
    expect([notified.length, resets.length]).to.deep.equal([1, 1]);
  });
});
