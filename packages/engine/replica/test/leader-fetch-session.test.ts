// New batches are held back briefly while the follower has unacknowledged ones. They are sent after the hold
// time even without an acknowledgement. A timer is set only while batches are waiting.

import { TokenBucket, ListeningClock } from '@tidemark/async';
import { expect } from 'chai';
import { ManualClock } from '../../../foundation/async/test/manual-clock.ts';
import {
  topicIdFromBytes,
  type BrokerEpoch,
  type BrokerId,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
} from '@tidemark/core';
import { LeaderFetchSession } from '../src/replication/leader-fetch-session.ts';
import type { LeadingReplica } from '../src/replication/leading-replica.ts';
import type { ReplicationSettings } from '../src/replication/replication-settings.ts';

const settings = {
  fetchMaxBytes: 1000,
  responseMaxBytes: 1000,
  keepAliveMs: 500,
} as ReplicationSettings;

/** One led partition, one follower, and a manually advanced clock. */
function fixture({ isCatchingUp = false } = {}) {
  let nowMs = 0;
  let endOffset = 0;
  const timers = new Set<{ readonly atMs: number; readonly callback: () => void }>();
  const sentBatches: number[] = [];
  const quota = new TokenBucket();
  const offsets = () => ({
    logEndOffset: endOffset as Offset,
    highWatermark: 0 as Offset,
    logStartOffset: 0 as Offset,
  });
  const replica = {
    get offsets() {
      return offsets();
    },
    onFollowerFetch: () => ({ type: 'accepted' }),
    followerAcknowledged: () => undefined,
    isCatchingUp: () => isCatchingUp,
    isThrottledFor: () => true,
    meterRead: (_follower: number, sizeBytes: number) => sizeBytes,
    servedBy: () => undefined,
    notServedBy: () => undefined,
    read: (offset: Offset) => ({
      ok: true,
      parts: [new Uint8Array(endOffset - offset)],
      sizeBytes: endOffset - offset,
      nextOffset: endOffset,
    }),
  } as unknown as LeadingReplica;
  const end = new LeaderFetchSession({
    listening: new ListeningClock(new ManualClock()),
    peer: 2 as BrokerId,
    settings,
    clock: {
      monotonicMs: () => nowMs,
      setTimer: (delayMs, callback) => {
        const timer = { atMs: nowMs + delayMs, callback };
        timers.add(timer);
        return { cancel: () => timers.delete(timer) };
      },
    },
    send: (message) => {
      if (message.type !== 'leader') throw new Error("not a leader's message");
      const batches = message.responses.filter(({ response }) => response.type === 'batches');
      if (batches.length > 0) sentBatches.push(nowMs);
      return true;
    },
    onError: (cause) => {
      throw cause;
    },
    find: () => replica,
    quota,
  });
  const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  const pass = async (untilMs: number): Promise<void> => {
    for (;;) {
      const due = [...timers].sort((a, b) => a.atMs - b.atMs)[0];
      if (due === undefined || due.atMs > untilMs) break;
      timers.delete(due);
      nowMs = due.atMs;
      due.callback();
      await turn();
    }
    nowMs = untilMs;
  };
  return {
    sentBatches,
    setRate: (bytesPerSecond: number) => quota.setRate(bytesPerSecond, nowMs),
    get nextTimerMs(): number {
      return Math.min(...[...timers].map(({ atMs }) => atMs));
    },
    subscribe: async (): Promise<void> => {
      end.receive({
        type: 'follower',
        session: { brokerEpoch: 1 as BrokerEpoch, number: 1 },
        sequence: 0,
        creditBytes: 1000,
        unsubscribed: [],
        subscribed: [
          {
            slot: 1,
            topicId: topicIdFromBytes(new Uint8Array(16).fill(7)),
            partition: 0 as PartitionIndex,
            leaderEpoch: 1 as LeaderEpoch,
            fetchOffset: 0 as Offset,
            lastFetchedEpoch: -1,
            acknowledgeableEnd: 0 as Offset,
            logStartOffset: 0 as Offset,
          },
        ],
        acknowledged: [],
        logStarts: [],
      });
      await pass(nowMs);
    },
    append: async (): Promise<void> => {
      endOffset += 1;
      end.advanced(replica, offsets());
      await pass(nowMs);
    },
    pass,
  };
}

describe("the leader's side of a fetch session", () => {
  it('does not delay a throttled follower that writes wait for', async () => {
    const leader = fixture();
    await leader.subscribe();
    leader.setRate(1);
    await leader.append();
    await leader.pass(100);
    await leader.append();
    expect(leader.sentBatches).to.deep.equal([0, 100]);
  });

  it('sends held batches after the hold time, even without an acknowledgement', async () => {
    const leader = fixture();
    await leader.subscribe();
    await leader.pass(600);
    await leader.append();
    expect(leader.sentBatches).to.deep.equal([600]);
    await leader.pass(602);
    await leader.append();
    expect(leader.sentBatches, 'held').to.deep.equal([600]);
    await leader.pass(650);
    expect(leader.sentBatches).to.deep.equal([600, 605]);
  });

  it('continues within a second after a throttle is raised', async () => {
    const leader = fixture({ isCatchingUp: true });
    await leader.subscribe();
    leader.setRate(0.001);
    await leader.append();
    await leader.append();
    const { length } = leader.sentBatches;
    await leader.pass(900);
    expect(leader.sentBatches, 'held back').to.have.length(length);
    leader.setRate(1_000_000);
    await leader.pass(1_900);
    expect(leader.sentBatches).to.have.length(length + 1);
  });

  it('sets no timer while no batches are held', async () => {
    const leader = fixture();
    await leader.subscribe();
    await leader.pass(600);
    await leader.append();
    expect(leader.nextTimerMs).to.be.above(605);
  });
});
