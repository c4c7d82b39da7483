import type { PartitionIndex, RequestId, TopicId } from '@tidemark/core';
import {
  encodeShareStateRecord,
  shareStateKey,
  ShareStateShard,
  type ReadShareStateResponse,
  type ShareSnapshot,
  type ShareStateRecord,
  type ShareStateRequest,
  type StateBatch,
} from '@tidemark/queue';
import { expect } from 'chai';
import { SeededPrng } from '../../../raft/test/seeded-prng.ts';

const id = {
  groupId: 'workers',
  topicId: 'AAECAwQFBgcICQoLDA0ODw' as TopicId,
  partition: 0 as PartitionIndex,
};
const time = { nowMs: 0, timestampMs: 1_000 };

type Unnumbered<R> = R extends unknown ? Omit<R, 'requestId' | 'id'> : never;

/** A coordinator whose writes are committed at once. */
class Coordinator {
  shard = new ShareStateShard({ pageBatches: Infinity });
  readonly log: ShareStateRecord[] = [];

  constructor(records: readonly ShareStateRecord[] = []) {
    for (const record of records) this.#append(record);
    this.shard.activate(time);
  }

  send(request: Unnumbered<ShareStateRequest>): ReadShareStateResponse | { ok: true } {
    const output = this.shard.handle({ ...request, id, requestId: 1 as RequestId }, time);
    for (const record of output.records) if ('id' in record) this.#append(record);
    return output.replies[0]!.response;
  }

  /** The error, or `ok`. */
  say(request: Unnumbered<ShareStateRequest>): string {
    const response = this.send(request);
    return response.ok ? 'ok' : response.error;
  }

  write(
    startOffset: number,
    batches: readonly StateBatch[] = [],
    { stateEpoch = 0, leaderEpoch = 0, createTimestampMs = 1_000 } = {},
  ): string {
    const change = { startOffset, completeCount: 0, batches };
    return this.say({ type: 'write', state: { stateEpoch, createTimestampMs }, leaderEpoch, change });
  }

  /** What remains after compaction: the last record of each key. */
  compacted(): readonly ShareStateRecord[] {
    const last = new Map(this.log.map((record) => [recordKey(record), record]));
    return this.log.filter((record) => last.get(recordKey(record)) === record);
  }

  #append(record: ShareStateRecord): void {
    this.shard.replay(record, this.log.push(record) - 1);
    this.shard.committed(this.log.length, time);
  }
}

const recordKey = (record: ShareStateRecord): string => `${record.type} ${shareStateKey(record.id)}`;
const available = (firstOffset: number, lastOffset: number, deliveryCount = 1): StateBatch => ({
  firstOffset,
  lastOffset,
  deliveryCount,
  state: 'available',
});

describe('the coordinator of the state of share partitions', () => {
  it('returns what the previous leader has written, and then rejects that leader', () => {
    const coordinator = new Coordinator();
    expect(coordinator.say({ type: 'read', leaderEpoch: 0 })).equal('RESOURCE_NOT_FOUND');
    expect(coordinator.say({ type: 'initialize', stateEpoch: 0, startOffset: 7 })).equal('ok');
    expect(coordinator.write(7, [available(7, 9)])).equal('ok');
    const read = coordinator.send({ type: 'read', leaderEpoch: 1 }) as { state?: ShareSnapshot };
    expect(read.state).deep.include({ stateEpoch: 0, startOffset: 7, batches: [available(7, 9)] });
    expect(coordinator.write(8)).equal('FENCED_LEADER_EPOCH');
    expect(coordinator.write(8, [], { leaderEpoch: 1 })).equal('ok');
    expect(coordinator.shard.describe(id)?.startOffset).equal(8);
  });

  it('changes nothing when a state is initialized again, and replaces it with a newer epoch', () => {
    const coordinator = new Coordinator();
    coordinator.say({ type: 'initialize', stateEpoch: 3, startOffset: 7 });
    coordinator.write(9, [], { stateEpoch: 3 });
    expect(coordinator.say({ type: 'initialize', stateEpoch: 3, startOffset: 7 })).equal('ok');
    expect(coordinator.shard.describe(id)?.startOffset).equal(9);
    expect(coordinator.say({ type: 'initialize', stateEpoch: 2, startOffset: 7 })).equal(
      'FENCED_STATE_EPOCH',
    );
    expect(coordinator.say({ type: 'initialize', stateEpoch: 4, startOffset: 0 })).equal('ok');
    expect(coordinator.write(10, [], { stateEpoch: 3 })).equal('FENCED_STATE_EPOCH');
    expect(coordinator.shard.describe(id)?.startOffset).equal(0);
  });

  it('rejects the leader of a deleted group after a new one with the same name has begun', () => {
    const coordinator = new Coordinator();
    coordinator.say({ type: 'initialize', stateEpoch: 1, startOffset: 0 });
    expect(coordinator.write(9, [], { stateEpoch: 1, createTimestampMs: 999 })).equal('FENCED_STATE_EPOCH');
    expect(coordinator.write(9, [], { stateEpoch: 1 })).equal('ok');
  });

  it('forgets deleted states and those of deleted topics', () => {
    const coordinator = new Coordinator();
    coordinator.say({ type: 'initialize', stateEpoch: 0, startOffset: 0 });
    expect(coordinator.say({ type: 'delete' })).equal('ok');
    expect(coordinator.say({ type: 'delete' })).equal('ok');
    expect(coordinator.write(1)).equal('RESOURCE_NOT_FOUND');
    coordinator.say({ type: 'initialize', stateEpoch: 0, startOffset: 0 });
    expect(coordinator.shard.deleteMissing(() => true, 10).records).empty;
    expect(coordinator.shard.deleteMissing(() => false, 10).records.map(({ type }) => type)).deep.equal([
      ...['snapshot', 'update'],
    ]);
  });

  it('has the same state after compaction, and writes little for small changes', () => {
    const prng = new SeededPrng(7);
    const coordinator = new Coordinator();
    coordinator.say({ type: 'initialize', stateEpoch: 0, startOffset: 0 });
    let bytes = 0;
    let startOffset = 0;
    for (let step = 0; step < 500; step++) {
      const first = startOffset + prng.below(500);
      if (prng.below(10) === 0) startOffset += prng.below(20);
      const last = first + prng.below(4);
      coordinator.write(startOffset, [available(first, last, prng.below(9))]);
      bytes += encodeShareStateRecord(coordinator.log.at(-1)!).value!.length;
      if (step % 50 !== 0) continue;
      const next = new Coordinator(coordinator.compacted());
      expect(next.shard.describe(id)?.batches).deep.equal(coordinator.shard.describe(id)?.batches);
      expect(next.shard.describe(id)?.startOffset).equal(startOffset);
    }
    const types = new Set(coordinator.log.map(({ type }) => type));
    expect(types.size).equal(2);
    const { length } = coordinator.shard.describe(id)!.batches;
    expect(bytes / 500).below((length * 20) / 2);
  });
});
