// Offsets that are committed in a transaction (KIP-98, KIP-447), as seen with Kafka 4.3.1.

import type { PartitionIndex } from '@tidemark/core';
import {
  NO_GENERATION,
  NO_MEMBER_ID,
  type Generation,
  type GroupId,
  type GroupReply,
  type RequestId,
} from '@tidemark/group';
import { expect } from 'chai';
import { Coordinator } from './coordinator.ts';

const groupId = 'g' as GroupId;
const orders = { topic: 'orders', partition: 0 as PartitionIndex };

class Fixture {
  readonly replies: GroupReply[] = [];
  /** The producer of the following requests. */
  producerId = 7;
  coordinator = new Coordinator({ reply: (reply) => this.replies.push(reply) }, 0);

  /** Without `epoch`, the commit is not part of a transaction. */
  commit(offset: number, epoch?: number, rest: object = {}): string {
    const producer = epoch === undefined ? undefined : { producerId: this.producerId, producerEpoch: epoch };
    this.coordinator.handle(
      {
        type: 'commitOffsets',
        requestId: 1 as RequestId,
        groupId,
        producer,
        memberId: NO_MEMBER_ID,
        instanceId: undefined,
        generation: NO_GENERATION,
        offsets: [{ ...orders, offset, leaderEpoch: -1, metadata: '' }],
        ...rest,
      },
      0,
    );
    return this.#last;
  }

  /** `epoch` is that of the marker, one above the transaction's. */
  end(outcome: 'abort' | 'commit', epoch: number, raisesEpoch = true, maxBytes = 10_000): string {
    this.coordinator.handle(
      {
        type: 'endTransaction',
        requestId: 1 as RequestId,
        groupId: '' as GroupId,
        producerId: this.producerId,
        producerEpoch: epoch,
        raisesEpoch,
        commit: outcome === 'commit',
        maxBytes,
      },
      0,
    );
    return this.#last;
  }

  /** The committed offset, and whether a transaction may replace it. */
  get offset(): string {
    const fetched = this.coordinator.shard.fetchOffsets(groupId, [orders]);
    if (!fetched.ok) return fetched.error;
    const { committed, isPending } = fetched.offsets[0]!;
    return `${committed?.offset ?? 'none'}${isPending ? ', pending' : ''}`;
  }

  of(producerId: number): this {
    this.producerId = producerId;
    return this;
  }

  /** Keeps the last record of each key, unless it is a tombstone. */
  compact(): void {
    const { log } = this.coordinator;
    const last = new Map(log.map((record) => [record.key.join(), record]));
    const kept = log.filter((record) => last.get(record.key.join()) === record && record.value !== null);
    log.splice(0, log.length, ...kept);
  }

  /** Another coordinator loads the log. */
  moveOn(): void {
    this.coordinator = new Coordinator(
      { reply: (reply) => this.replies.push(reply) },
      0,
      {},
      this.coordinator.log,
    );
  }

  get #last(): string {
    const reply = this.replies.pop();
    if (reply === undefined) return 'no reply';
    return reply.response.ok ? 'ok' : reply.response.error;
  }
}

describe('offsets of two transactions', () => {
  const pauses: Record<string, (fixture: Fixture) => void> = {
    'at one coordinator': () => undefined,
    'with changes of coordinator': (fixture) => fixture.moveOn(),
    'with compaction': (fixture) => {
      fixture.compact();
      fixture.moveOn();
    },
  };
  for (const [name, pause] of Object.entries(pauses)) {
    it(`count in the order in which they were sent, ${name}`, () => {
      const offsetsAfter = (...ends: (readonly [number, 'abort' | 'commit'])[]): string[] => {
        const fixture = new Fixture();
        // The producer that has begun first sends the last offset.
        fixture.of(2).commit(5, 0);
        fixture.of(1).commit(10, 0);
        fixture.of(2).commit(20, 0);
        return ends.map(([producerId, outcome]) => {
          pause(fixture);
          fixture.of(producerId).end(outcome, 1);
          return fixture.offset;
        });
      };
      expect(offsetsAfter([2, 'commit'], [1, 'commit'])).deep.equal(['20', '20']);
      expect(offsetsAfter([1, 'commit'], [2, 'commit'])).deep.equal(['10, pending', '20']);
      expect(offsetsAfter([2, 'abort'], [1, 'commit'])).deep.equal(['none, pending', '10']);
    });
  }

  it('keep their order if the end needs several writes', () => {
    const fixture = new Fixture();
    for (const producerId of [1, 2, 3]) fixture.of(producerId).commit(producerId, 0);
    const offsets = [0, 1, 2].map(() => {
      fixture.end('commit', 1, true, 1);
      fixture.moveOn();
      return fixture.offset;
    });
    expect(offsets).deep.equal(['none, pending', 'none, pending', '3']);
    fixture.of(1).end('commit', 1);
    expect(fixture.offset).equal('3');
  });
});

describe('offsets in a transaction', () => {
  let fixture: Fixture;
  beforeEach(() => {
    fixture = new Fixture();
    fixture.commit(1);
  });

  it('count when it commits, also after a change of coordinator', () => {
    expect(fixture.commit(5, 0)).to.equal('ok');
    expect(fixture.offset).to.equal('1, pending');
    fixture.moveOn();
    expect(fixture.offset).to.equal('1, pending');
    expect(fixture.end('commit', 1)).to.equal('ok');
    expect(fixture.offset).to.equal('5');
    fixture.moveOn();
    expect(fixture.offset).to.equal('5');
  });

  it('mark their group, also for the next coordinator, until it is deleted', () => {
    const isMarked = (): boolean => fixture.coordinator.shard.usesTransactions(groupId);
    expect(isMarked()).to.equal(false);
    fixture.commit(5, 0);
    fixture.end('commit', 1);
    expect(isMarked()).to.equal(true);
    fixture.moveOn();
    expect(isMarked()).to.equal(true);
    fixture.coordinator.handle({ type: 'deleteGroup', requestId: 2 as RequestId, groupId }, 0);
    expect(isMarked()).to.equal(false);
  });

  it('are dropped when it aborts', () => {
    fixture.commit(5, 0);
    fixture.end('abort', 1);
    expect(fixture.offset).to.equal('1');
    expect(fixture.end('commit', 1)).to.equal('ok');
    expect(fixture.offset).to.equal('1');
  });

  it('are replaced by a later commit without a transaction', () => {
    fixture.commit(5, 0);
    fixture.commit(9);
    fixture.end('commit', 1);
    expect(fixture.offset).to.equal('9');
  });

  it('do not come back when the group was deleted', () => {
    fixture.commit(5, 0);
    fixture.coordinator.handle({ type: 'deleteGroup', requestId: 2 as RequestId, groupId }, 0);
    fixture.end('commit', 1);
    expect(fixture.offset).to.equal('none');
  });

  it('are not ended by a late marker of the transaction before', () => {
    fixture.commit(5, 1);
    fixture.end('commit', 1);
    expect(fixture.offset).to.equal('1, pending');
    fixture.end('commit', 2);
    expect(fixture.offset).to.equal('5');
    // Producers of older clients keep their epoch.
    fixture.commit(6, 2);
    fixture.end('commit', 2, false);
    expect(fixture.offset).to.equal('6');
  });

  it('stay pending until the end is committed, and if it was not written', () => {
    fixture.commit(5, 0);
    fixture.coordinator.commitsAtOnce = false;
    expect(fixture.end('commit', 1)).to.equal('no reply');
    expect(fixture.offset).to.equal('1, pending');
    // This response must not overtake the first one.
    expect(fixture.end('commit', 1)).to.equal('no reply');
    fixture.coordinator.failHeld('NOT_LEADER_OR_FOLLOWER', 0);
    fixture.coordinator.commitsAtOnce = true;
    fixture.replies.length = 0;
    expect(fixture.offset).to.equal('1, pending');
    expect(fixture.end('commit', 1)).to.equal('ok');
    expect(fixture.offset).to.equal('5');
  });

  it('are not reported as dropped before that is committed, even if they were never committed', () => {
    fixture.coordinator.commitsAtOnce = false;
    fixture.commit(5, 0);
    expect(fixture.end('abort', 1)).to.equal('no reply');
    // The next coordinator may have the offsets without their end.
    expect(fixture.end('abort', 1)).to.equal('no reply');
  });

  it('are not reported as ended by a replaced coordinator, which does not know them and cannot commit', () => {
    fixture.coordinator.commitsAtOnce = false;
    expect(fixture.end('commit', 1)).to.equal('no reply');
  });

  it('need the current generation if the consumer is named', () => {
    expect(fixture.commit(5, 0, { groupId: 'other', generation: 3 as Generation, memberId: 'm' })).to.equal(
      'ILLEGAL_GENERATION',
    );
    expect(fixture.commit(5, 0, { generation: 3 as Generation, memberId: 'm' })).to.equal(
      'UNKNOWN_MEMBER_ID',
    );
  });

  it('can end in several steps', () => {
    for (const partition of [0, 1, 2]) {
      fixture.commit(5, 0, { offsets: [{ ...orders, partition, offset: 5, leaderEpoch: -1, metadata: '' }] });
    }
    const isDone: boolean[] = [];
    for (let step = 0; step < 3; step++) {
      fixture.coordinator.handle(
        {
          type: 'endTransaction',
          requestId: 1 as RequestId,
          groupId: '' as GroupId,
          producerId: 7,
          producerEpoch: 1,
          raisesEpoch: true,
          commit: true,
          maxBytes: 1,
        },
        0,
      );
      const { response } = fixture.replies.pop()!;
      isDone.push('isDone' in response && response.isDone);
    }
    expect(isDone).to.deep.equal([false, false, true]);
  });
});
