// The stream that a share consumer shares among its requests to a broker.
import { expect } from 'chai';
import { TidemarkError } from '@tidemark/core';
import type { ShareStreamRequest } from '@tidemark/messages';
import { ShareCalls } from '../../src/queue/share-calls.ts';
import { TestClock } from '../fakes/test-clock.ts';

class Stream {
  readonly sent: ShareStreamRequest[] = [];
  readonly listeners: Record<string, (value?: unknown) => void> = {};
  isCancelled = false;

  on(event: string, listener: (value?: unknown) => void): void {
    this.listeners[event] = listener;
  }

  write(request: ShareStreamRequest): void {
    this.sent.push(request);
  }

  cancel(): void {
    this.isCancelled = true;
  }
}

function fixture() {
  const clock = new TestClock(0);
  const streams: Stream[] = [];
  const channel = (): object => ({
    stream: () => {
      streams.push(new Stream());
      return streams.at(-1);
    },
  });
  const calls = new ShareCalls({ clock, connections: { channel } as never });
  return { clock, streams, calls };
}

const nameOf = (call: Promise<object>): Promise<unknown> =>
  call.catch((error: unknown) => (error as TidemarkError).error);

describe('the requests of a share consumer', () => {
  it('share a stream and a message, and get their own responses in any order', async () => {
    const { calls, streams, clock } = fixture();
    const fetched = calls.fetch('a:1', { groupId: 'g' }, 5_000);
    const stored = calls.acknowledge('a:1', { groupId: 'g' }, 5_000);
    void calls.fetch('b:1', {}, 5_000).catch(() => undefined);
    clock.advance(0);
    expect(streams.map(({ sent }) => sent.length)).to.deep.equal([1, 1]);
    const [first, second] = streams[0]!.sent[0]!.calls!;
    const [acknowledge, fetch] = [{ results: ['stored'] }, { results: ['fetched'] }];
    streams[0]!.listeners['data']!({
      results: [{ correlationId: second!.correlationId, fetch: null, acknowledge }],
    });
    streams[0]!.listeners['data']!({
      results: [{ correlationId: first!.correlationId, fetch, acknowledge: null }],
    });
    expect([await fetched, await stored]).to.deep.equal([fetch, acknowledge]);
    calls.close();
    expect(clock.pending).to.equal(0);
  });

  it('close the stream if a response is late, so that the broker does not work on', async () => {
    const { calls, streams, clock } = fixture();
    const late = nameOf(calls.fetch('a:1', {}, 1_000));
    const other = nameOf(calls.acknowledge('a:1', {}, 5_000));
    clock.advance(1_000);
    expect([await late, await other]).to.deep.equal(['REQUEST_TIMED_OUT', 'NETWORK_EXCEPTION']);
    expect(streams[0]!.isCancelled).to.equal(true);
    const next = nameOf(calls.fetch('a:1', {}, 1_000));
    expect(streams).to.have.length(2);
    // The end of the former stream does not concern this one.
    streams[0]!.listeners['error']!(new TidemarkError('NETWORK_EXCEPTION', 'cancelled'));
    streams[1]!.listeners['error']!(new TidemarkError('THROTTLING_QUOTA_EXCEEDED', 'busy'));
    expect(await next).to.equal('THROTTLING_QUOTA_EXCEEDED');
    expect(clock.pending).to.equal(0);
  });

  it('can be repeated after the session of a stream has expired, but not after a failed login', async () => {
    const { calls, streams } = fixture();
    const error = new TidemarkError('SASL_AUTHENTICATION_FAILED', 'authenticate again');
    const first = calls.fetch('a:1', {}, 1_000);
    streams[0]!.listeners['data']!({ results: [{ correlationId: 1, fetch: {}, acknowledge: null }] });
    await first;
    const expired = nameOf(calls.acknowledge('a:1', {}, 1_000));
    streams[0]!.listeners['error']!(error);
    expect(await expired).to.equal('NETWORK_EXCEPTION');
    const failed = nameOf(calls.acknowledge('a:1', {}, 1_000));
    streams[1]!.listeners['error']!(error);
    expect(await failed).to.equal('SASL_AUTHENTICATION_FAILED');
  });
});
