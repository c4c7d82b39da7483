import { expect } from 'chai';
import type { PartitionIndex, RequestId, TopicId } from '@tidemark/core';
import {
  allStateBatches,
  mergeBatches,
  splitStateChange,
  SharePartition,
  ShareStateShard,
  type PagedState,
  type ShareStateChange,
  type ShareStateOutput,
  type ShareStateRequest,
  type StateBatch,
} from '@tidemark/queue';
import { SeededPrng } from '../../../raft/test/seeded-prng.ts';
import { NEW, settings } from '../fixture.ts';

const time = { nowMs: 0, timestampMs: 1_000 };
const MAX_WRITE_BYTES = 1_000_000;

type Unnumbered<R> = R extends unknown ? Omit<R, 'id' | 'requestId'> : never;

/** A coordinator with a compacted log, whose writes are committed at once. */
class Coordinator {
  /** The last record of each key, in the order of the log. */
  readonly log = new Map<string, { key: Uint8Array; value: Uint8Array }>();
  writtenBytes = 0;
  stateEpoch = 0;
  readonly #id;
  readonly #pageBatches: number;
  #shard!: ShareStateShard;
  #offset = 0;
  #isDue = false;

  constructor(pageBatches: number, groupId = 'workers') {
    this.#id = { groupId, topicId: 'AAECAwQFBgcICQoLDA0ODw' as TopicId, partition: 0 as PartitionIndex };
    this.#pageBatches = pageBatches;
    this.restart();
    this.send({ type: 'initialize', stateEpoch: 0, startOffset: 0 });
  }

  restart(): void {
    const shard = new ShareStateShard({ pageBatches: this.#pageBatches });
    for (const { key, value } of this.log.values()) {
      const decoded = shard.decode(key, value);
      if (!decoded.ok) throw new Error(decoded.message);
      shard.replay(decoded.record, this.#offset++);
    }
    shard.committed(this.#offset, time);
    this.#shard = shard;
    this.#isDue = shard.activate(time).nextDeadlineMs === 0;
  }

  send(request: Unnumbered<ShareStateRequest>): { readonly ok: boolean } {
    const output = this.#shard.handle({ ...request, id: this.#id, requestId: 1 as RequestId }, time);
    this.#carryOut(output);
    return output.replies[0]!.response;
  }

  write(whole: ShareStateChange): void {
    const state = { stateEpoch: this.stateEpoch, createTimestampMs: 1_000 };
    for (const change of splitStateChange(whole)) {
      while (!this.send({ type: 'write', state, leaderEpoch: 0, change }).ok) expect(this.tick()).equal(true);
    }
  }

  read(): PagedState {
    return (this.send({ type: 'read', leaderEpoch: 0 }) as { ok: true; state: PagedState }).state;
  }

  /** Returns false if the shard has not requested a tick. */
  tick(): boolean {
    if (!this.#isDue) return false;
    this.#isDue = false;
    this.#carryOut(this.#shard.tick(time));
    return true;
  }

  settle(): void {
    while (this.tick());
  }

  /** The records of a tick are replayed, but their write fails. */
  failTick(): void {
    const { records } = this.#shard.tick(time);
    records.forEach((record, at) => this.#shard.replay(record, this.#offset + at));
    this.#shard.revertTo(this.#offset);
  }

  #carryOut({ records, nextDeadlineMs }: ShareStateOutput): void {
    const before = this.writtenBytes;
    for (const record of records) {
      const { key, value } = this.#shard.encode(record);
      const name = `${record.type} ${record.type === 'page' ? record.firstOffset : ''}`;
      this.log.delete(name);
      if (value !== null) this.log.set(name, { key, value });
      this.writtenBytes += key.length + (value?.length ?? 0);
      this.#shard.replay(record, this.#offset++);
    }
    expect(this.writtenBytes - before).below(MAX_WRITE_BYTES);
    const committed = records.length > 0 && this.#shard.committed(this.#offset, time).nextDeadlineMs === 0;
    this.#isDue ||= committed || nextDeadlineMs === 0;
  }
}

const batchAt = (firstOffset: number, lastOffset: number, state: StateBatch['state']): StateBatch => ({
  firstOffset,
  lastOffset,
  state,
  deliveryCount: 0,
});

const alternating = (count: number): readonly StateBatch[] =>
  Array.from({ length: count }, (_, at) => batchAt(at, at, at % 2 === 0 ? 'available' : 'acknowledged'));

function randomBatch(prng: SeededPrng, firstOffset: number): StateBatch {
  const lastOffset = firstOffset + (prng.below(40) === 0 ? prng.below(200) : prng.below(2));
  const waitMs = 10 * prng.below(3);
  const lockOrDelay = {
    timestampMs: 1_800_000_000_000 + waitMs,
    waitMs,
    member: [undefined, 'a', 'b'][prng.below(3)],
  };
  const kinds: readonly Partial<StateBatch>[] = [
    { state: 'acknowledged' },
    { state: 'archived', deadLetterReason: 'expired' },
    { acknowledgedPriority: 1 + prng.below(9) },
    { deliveryCount: prng.below(4), lockOrDelay },
    { deliveryCount: 1, lockOrDelay, flags: 1 + prng.below(3) },
  ];
  return { ...batchAt(firstOffset, lastOffset, 'available'), ...kinds[prng.below(kinds.length)] };
}

/** Joins neighbors, and leaves out undefined fields. */
const plain = (batches: Iterable<StateBatch>): unknown =>
  JSON.parse(JSON.stringify(mergeBatches([], [...batches], 0)));

describe('the pages of a share state', () => {
  it('have the same content as a list of batches, after compaction, failed writes and resets @extended', () => {
    const prng = new SeededPrng(3);
    const coordinator = new Coordinator(8);
    let [startOffset, batches] = [0, [] as readonly StateBatch[]];
    let mostPages = 0;
    for (let step = 1; step <= 1_500; step++) {
      const move = prng.below(60);
      const back = move === 0 ? Math.min(startOffset, prng.below(100)) : 0;
      const changed = [
        back > 0
          ? batchAt(startOffset - back, startOffset - 1, 'acknowledged')
          : randomBatch(prng, startOffset + 60 + prng.below(600)),
      ];
      startOffset += move > 56 ? prng.below(60) : -back;
      coordinator.write({ startOffset, completeCount: 0, batches: changed });
      batches = mergeBatches(batches, changed, startOffset);
      if (prng.below(10) === 0) coordinator.failTick();
      if (prng.below(3) === 0) coordinator.tick();
      if (prng.below(50) === 0) coordinator.restart();
      if (step % 400 === 0) {
        [startOffset, batches] = [0, []];
        coordinator.send({ type: 'initialize', stateEpoch: ++coordinator.stateEpoch, startOffset });
      }
      if (step % 20 !== 0) continue;
      const state = coordinator.read();
      expect(plain(allStateBatches(state))).deep.equal(plain(batches));
      mostPages = Math.max(mostPages, state.pages!.length);
    }
    expect(mostPages).above(10);
  });

  for (const groupId of ['workers', 'w'.repeat(32_000)]) {
    it(`are joined when their records are finished, and removed with their state, for a group ID of ${groupId.length} bytes`, () => {
      const coordinator = new Coordinator(256, groupId);
      coordinator.write({ startOffset: 0, completeCount: 0, batches: alternating(12_000) });
      coordinator.settle();
      expect(coordinator.log.size).above(40);
      const finished = Array.from({ length: 200 }, (_, at) =>
        batchAt(100 * at + 1, 100 * at + 99, 'archived'),
      );
      coordinator.write({ startOffset: 0, completeCount: 0, batches: finished });
      coordinator.settle();
      expect(coordinator.log.size).below(25);
      coordinator.send({ type: 'delete' });
      coordinator.restart();
      coordinator.settle();
      expect(coordinator.log.size).equal(0);
    });
  }

  it('are valid after each part of a change that moves the start offset back', () => {
    const change = { startOffset: 0, formerStartOffset: 5, completeCount: 0, batches: alternating(9) };
    const parts = splitStateChange(change, 2).map(({ startOffset, batches }) => [
      startOffset,
      batches[0]!.firstOffset,
    ]);
    expect(parts.join(' ')).equal('5,8 5,6 4,4 2,2 0,0');
  });

  for (const waitsFor of ['retry', 'key'] as const) {
    it(`let a partition go on at the same cost while every second record waits for its ${waitsFor}, also after a failover`, () => {
      const [records, size] = [24_000, 100];
      const group = {
        ...settings,
        maxStoredBatches: 2_000_000,
        maxIndexBytes: 64_000_000,
        retryDelayMs: () => 3_600_000,
        inspection: 'queue',
      };
      const coordinator = new Coordinator(256);
      let partition = new SharePartition(NEW, group, time);
      let accepted = 0;
      const store = (): void => {
        const change = partition.takeChanges(time);
        if (change !== undefined) coordinator.write(change);
        coordinator.tick();
      };
      /** Returns the bytes that were written. */
      const workTo = (logEnd: number): number => {
        const before = coordinator.writtenBytes;
        for (let at = partition.window.nextOffset!; at < logEnd; at = partition.window.nextOffset!) {
          const offsets = Array.from({ length: size }, (_, index) => at + index);
          const endOffset = at + size;
          const hashes = offsets.map((offset) => (waitsFor === 'key' && offset % 2 === 0 ? 1 : offset + 1));
          const prioritized = { offsets: [], levels: [], absent: [], timestampMs: 0, agingMs: Infinity };
          const found = {
            inspection: 'queue',
            endOffset,
            skipped: [],
            keyed: { offsets, hashes },
            prioritized,
          };
          partition.inspected(found, time);
          const batches = [{ firstOffset: at, lastOffset: endOffset - 1 }];
          const read = { firstOffset: at, endOffset, batches, maxRecords: size, isExact: true };
          const results = partition.acquire('a', read, time).map((range) => {
            const taken = offsets.slice(range.firstOffset - at, range.lastOffset + 1 - at);
            accepted += taken.filter((offset) => offset % 2 === 1).length;
            return {
              ...range,
              types: taken.map((offset) => (offset % 2 === 0 ? 'fail' : 'accept')),
            } as const;
          });
          expect(partition.acknowledge('a', results, time)).equal(undefined);
          store();
        }
        return coordinator.writtenBytes - before;
      };
      const firstBytes = workTo(2_000);
      workTo(records - 4_000);
      expect(workTo(records - 2_000)).below(1.5 * firstBytes);
      coordinator.restart();
      partition = new SharePartition(coordinator.read(), group, time);
      workTo(records);
      expect(accepted).equal(records / 2);
      const { waiting, blocked } = partition.status;
      expect([waiting, blocked]).deep.equal(waitsFor === 'key' ? [1, records / 2 - 1] : [records / 2, 0]);
    });
  }
});
