// The stream that share consumers share for their heartbeats.
import { expect } from 'chai';
import { TidemarkError } from '@tidemark/core';
import type { ShareGroupHeartbeatStreamRequest } from '@tidemark/messages';
import { ShareHeartbeats } from '../../src/queue/share-heartbeats.ts';
import { TestClock } from '../fakes/test-clock.ts';

class Stream {
  readonly sent: ShareGroupHeartbeatStreamRequest[] = [];
  readonly listeners: Record<string, (value?: unknown) => void> = {};
  isCancelled = false;

  on(event: string, listener: (value?: unknown) => void): void {
    this.listeners[event] = listener;
  }

  write(request: ShareGroupHeartbeatStreamRequest): void {
    this.sent.push(request);
  }

  cancel(): void {
    this.isCancelled = true;
  }

  respond(groupId: string): void {
    const heartbeats = this.sent.flatMap((message) => message.heartbeats ?? []);
    const { correlationId } = heartbeats.find(({ request }) => request?.groupId === groupId)!;
    this.listeners['data']!({ results: [{ correlationId, response: groupId }] });
  }
}

function fixture() {
  const clock = new TestClock(0);
  const streams: Stream[] = [];
  const channel = (): object => ({ stream: () => streams[streams.push(new Stream()) - 1] });
  const heartbeats = new ShareHeartbeats({ clock, random: () => 0, connections: { channel } as never });
  const send = (groupId: string, timeoutMs = 5_000, signal?: AbortSignal): Promise<unknown> =>
    heartbeats
      .send('a:1', { groupId }, { timeoutMs, signal })
      .catch((error: unknown) => (error instanceof TidemarkError ? error.error : 'aborted'));
  return { clock, streams, send };
}

describe('the heartbeats of share consumers', () => {
  it('share a message, and get their own responses in any order', async () => {
    const { clock, streams, send } = fixture();
    const responses = Promise.all([send('a'), send('b')]);
    clock.advance(1);
    expect(streams.map(({ sent }) => sent.length)).to.deep.equal([1]);
    streams[0]!.respond('b');
    streams[0]!.respond('a');
    expect(await responses).to.deep.equal(['a', 'b']);
    expect(clock.pending).to.equal(0);
  });

  it('continue when one of them is late or aborted, and later ones use a new stream', async () => {
    const { clock, streams, send } = fixture();
    const closing = new AbortController();
    const responses = Promise.all([send('late', 10), send('closed', 5_000, closing.signal), send('a')]);
    clock.advance(10);
    closing.abort(new Error('closing'));
    void send('b');
    expect(streams.map(({ isCancelled }) => isCancelled)).to.deep.equal([false, false]);
    streams[0]!.respond('a');
    expect(await responses).to.deep.equal(['REQUEST_TIMED_OUT', 'aborted', 'a']);
    expect(streams.map(({ isCancelled }) => isCancelled)).to.deep.equal([true, false]);
  });

  it('return at five times in each interval, however many clients a process has', () => {
    const clock = new TestClock(0);
    const endsMs = Array.from({ length: 100 }, (_, at) => {
      clock.advance(7);
      const { waitMs } = new ShareHeartbeats({ clock, random: () => at / 100, connections: {} as never });
      return clock.monotonicMs() + waitMs;
    });
    expect(new Set(endsMs).size).to.equal(5);
  });

  it('all fail when the stream ends', async () => {
    const { streams, send } = fixture();
    const responses = Promise.all([send('a'), send('b')]);
    streams[0]!.listeners['end']!();
    expect(await responses).to.deep.equal(['NETWORK_EXCEPTION', 'NETWORK_EXCEPTION']);
  });
});
