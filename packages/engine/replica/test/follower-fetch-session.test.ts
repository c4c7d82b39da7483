// The follower's side of a session sends news at the end of the turn, and sets no other timers. Batches
// arrive hundreds of times per second, and an unnecessary timer for each would cost as much as the message.

import { expect } from 'chai';
import { ListeningClock } from '@tidemark/async';
import {
  topicIdFromBytes,
  type BrokerEpoch,
  type BrokerId,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
} from '@tidemark/core';
import type { FollowerMessage, SlotResponse } from '@tidemark/replication';
import { ManualClock } from '../../../foundation/async/test/manual-clock.ts';
import { FollowerFetchSession } from '../src/replication/follower-fetch-session.ts';
import type { FollowingReplica } from '../src/replication/following-replica.ts';
import type { ReplicationSettings } from '../src/replication/replication-settings.ts';

const WINDOW_BYTES = 1000;
const settings = { windowBytes: WINDOW_BYTES, keepAliveMs: 500 } as ReplicationSettings;

/** A replica, which the session only compares by identity. Records what the leader sends for it. */
class Received {
  readonly bytes: number[] = [];
  received(_requested: unknown, response: SlotResponse): void {
    if (response.type === 'batches') this.bytes.push(response.sizeBytes);
  }
  onResponse(): void {}
  requestAgain(): void {}
}

function fixture() {
  const clock = new ManualClock();
  const sent: FollowerMessage[] = [];
  const delays: number[] = [];
  let sequence = 0;
  const end = new FollowerFetchSession({
    listening: new ListeningClock(clock),
    peer: 1 as BrokerId,
    brokerEpoch: 9 as BrokerEpoch,
    settings,
    clock: {
      monotonicMs: () => clock.monotonicMs(),
      setTimer: (delayMs, callback) => {
        delays.push(delayMs);
        return clock.setTimer(delayMs, callback);
      },
    },
    send: (message) => {
      if (message.type !== 'follower') throw new Error("not a follower's message");
      sent.push(message);
      return true;
    },
    onError: (cause) => {
      throw cause;
    },
  });
  const replica = (partition: number): FollowingReplica => {
    const received = new Received() as unknown as FollowingReplica;
    end.subscribe(received, {
      topicId: topicIdFromBytes(new Uint8Array(16).fill(7)),
      partition: partition as PartitionIndex,
      acknowledgeableEnd: 0 as Offset,
      logStartOffset: 0 as Offset,
      position: { fetchOffset: 0 as Offset, lastFetchedEpoch: -1, leaderEpoch: 1 as LeaderEpoch, attempt: 1 },
    });
    return received;
  };
  const batches = (bytes: number, slot = 1): void => {
    const { session } = sent[0]!;
    const response = {
      type: 'batches',
      baseOffset: 0 as Offset,
      highWatermark: 0 as Offset,
      logStartOffset: 0 as Offset,
      parts: [new Uint8Array(bytes)],
      sizeBytes: bytes,
    } as const;
    end.receive({ type: 'leader', session, sequence: sequence++, responses: [{ slot, response }] });
  };
  return { clock, end, sent, delays, replica, batches };
}

describe("the follower's side of a fetch session", () => {
  it('acknowledges at once and sets no timer for a small amount of credit', async () => {
    const { clock, end, sent, delays, replica, batches } = fixture();
    const one = replica(0);
    await clock.advance(0);
    await clock.advance(100);
    expect(sent).to.have.length(1);
    delays.length = 0;
    batches(10);
    end.acknowledged(one, 5 as Offset);
    await clock.advance(0);
    end.consumed(10);
    expect(sent.map(({ acknowledged }) => acknowledged)).to.deep.equal([[], [{ slot: 1, endOffset: 5 }]]);
    expect(delays.filter((delayMs) => delayMs > 0 && delayMs < 400)).to.deep.equal([]);
    await clock.advance(50);
    expect(sent).to.have.length(2);
  });

  it('combines the acknowledgements of a turn', async () => {
    const { clock, end, sent, replica } = fixture();
    const one = replica(0);
    const other = replica(1);
    await clock.advance(0);
    end.acknowledged(other, 6 as Offset);
    end.acknowledged(one, 7 as Offset);
    await clock.advance(0);
    expect(sent).to.have.length(2);
    expect(sent.at(-1)!.acknowledged).to.deep.equal([
      { slot: 2, endOffset: 6 },
      { slot: 1, endOffset: 7 },
    ]);
  });

  it('returns credit as soon as a quarter of the window is free', async () => {
    const { clock, end, sent, replica, batches } = fixture();
    replica(0);
    await clock.advance(0);
    await clock.advance(100);
    const before = sent.at(-1)!.creditBytes;
    batches(WINDOW_BYTES / 4);
    await clock.advance(0);
    expect(sent, 'received, not consumed').to.have.length(1);
    end.consumed(WINDOW_BYTES / 4);
    await clock.advance(0);
    expect(sent).to.have.length(2);
    expect(sent.at(-1)!.creditBytes).to.equal(before + WINDOW_BYTES / 4);
  });

  it('sends keep-alives when it is idle, and reopens the session if the leader is silent', async () => {
    const { clock, sent, replica } = fixture();
    replica(0);
    await clock.advance(0);
    await clock.advance(1600);
    expect(sent.map(({ session }) => session.number)).to.deep.equal([1, 1, 1, 1]);
    await clock.advance(500);
    expect(sent.at(-1)!.session.number).to.equal(2);
  });
});
