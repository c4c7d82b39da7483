import { expect } from 'chai';
import {
  encodeUtf8,
  isFailure,
  type BrokerId,
  type IsolationLevel,
  type Offset,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
  type TopicId,
  type TopicName,
} from '@tidemark/core';
import type { PartitionLog } from '@tidemark/log';
import { BatchBuilder, type RecordHeader } from '@tidemark/record';
import { RecordSearch } from '@tidemark/replica';
import { SimPrng } from '@tidemark/simulation';
import { at, codecs, ReplicaNode } from './replica-node.ts';

// SEED=n replays a run.
const seed = Number(process.env['SEED'] ?? 20_261_224);
const MIB = 1024 * 1024;
const PADDING = new Uint8Array(10_000);

interface Written {
  readonly key: string | null;
  readonly headers?: readonly RecordHeader[];
}

interface Found {
  readonly offsets: readonly number[];
  readonly searchedBytes: number;
  readonly skippedBytes: number;
}

describe('a search with indexes', () => {
  let node: ReplicaNode;
  let search: RecordSearch;
  let topicId: TopicId;
  let log: PartitionLog;

  beforeEach(async () => {
    node = await ReplicaNode.start();
    const { clock, replicas } = node;
    search = new RecordSearch({ clock, replicas, codecs });
    topicId = await node.createTopic('t', {
      replicas: [1, 2],
      isr: [1],
      configs: { 'segment.bytes': String(MIB) },
    });
    const partition = node.replicas.findPartition(at('t'));
    if (isFailure(partition)) throw new Error(partition.message);
    ({ localLog: log } = partition);
  });
  afterEach(() => node.close());

  /** Number of batches of each transactional producer. */
  const sequences = new Map<number, number>();
  beforeEach(() => sequences.clear());

  async function write(records: readonly Written[], producerId?: number): Promise<number> {
    const builder = new BatchBuilder({ capacityBytes: 20_000 });
    for (const { key, headers = [] } of records) {
      builder.append(1_800_000_000_000, key === null ? null : encodeUtf8(key), PADDING, [...headers]);
    }
    if (producerId === undefined) return offsetOf(node.produce('t', builder.build().slice()));
    const baseSequence = sequences.get(producerId) ?? 0;
    sequences.set(producerId, baseSequence + records.length);
    const batch = builder.build({ producerId, producerEpoch: 0, baseSequence, isTransactional: true });
    return offsetOf(node.clock.settle(node.beginTransactional('t', batch.slice())));
  }

  const offsetOf = async (production: ReturnType<ReplicaNode['produce']>): Promise<number> => {
    const { failure, receipt } = await production;
    if (failure !== undefined) throw new Error(failure.message);
    return receipt!.baseOffset;
  };

  async function end(producerId: number, committed: boolean): Promise<void> {
    const marker = {
      producerId: producerId as ProducerId,
      producerEpoch: 0 as ProducerEpoch,
      coordinatorEpoch: 0,
      transactionVersion: 1 as const,
      committed,
    };
    const partition = { topic: 't' as TopicName, topicId, partition: 0 as PartitionIndex };
    const failed = await node.clock.settle(node.replicas.appendMarker(partition, marker, 1_000));
    if (failed !== undefined) throw new Error(failed.message);
  }

  /**
   * Continues until the end of the range, as clients do. The error that ends the search is the last offset.
   */
  async function find(
    selector: string,
    isolationLevel: IsolationLevel = 'read_uncommitted',
    range: { from?: number; end?: number; max?: number } = {},
  ): Promise<Found & { readonly error?: string }> {
    const { from = log.logStartOffset, end: endOffset = log.logEndOffset, max: maxRecords = 20 } = range;
    const found = { offsets: [] as number[], searchedBytes: 0, skippedBytes: 0 };
    for (let fromOffset = from; fromOffset < endOffset;) {
      const page = await node.clock.settle(
        search.search({
          address: at('t'),
          selectors: [selector],
          isolationLevel,
          maxRecords,
          isCancelled: () => false,
          fromOffset: fromOffset as Offset,
          endOffset: endOffset as Offset,
        }),
      );
      if (isFailure(page)) return { ...found, error: page.error };
      found.offsets.push(...page.records.map(({ offset }) => offset));
      found.searchedBytes += page.searchedBytes;
      found.skippedBytes += page.skippedBytes;
      expect(page.nextOffset).above(fromOffset);
      fromOffset = page.nextOffset;
    }
    return found;
  }

  /** Lets the indexes that the last searches have requested be built. */
  const indexed = (): Promise<void> => node.clock.advance(60_000);

  it('read only what may match, once a first search has read everything', async () => {
    for (let number = 0; number < 500; number++) await write([{ key: `k${number}` }]);
    const first = await find("JMSXGroupID = 'k7'");
    expect(first).deep.include({ offsets: [7], skippedBytes: 0 });
    expect(first.searchedBytes).above(500 * PADDING.length);
    await indexed();
    const second = await find("JMSXGroupID = 'k7'");
    expect(second.offsets).deep.equal([7]);
    // The active segment has no index.
    expect(second.searchedBytes).below(2 * MIB);
    const total = second.searchedBytes + second.skippedBytes;
    expect(total).within(first.searchedBytes - 10, first.searchedBytes + 10);
    expect((await find("JMSXGroupID > 'k7'")).skippedBytes, 'no known term').equal(0);
  });

  it('build no indexes for conditions without terms @extended', async () => {
    for (let number = 0; number < 250; number++) await write([{ key: `k${number}` }]);
    const files = (): string[] => [...node.disk.contents().keys()].filter((path) => path.includes('search'));
    await find("JMSXGroupID > 'k7'");
    await indexed();
    expect(files()).deep.equal([]);
    await find("JMSXGroupID = 'k7'");
    await indexed();
    expect(files()).lengthOf(2);
  });

  it('find records of transactions that end after the index was built', async () => {
    await write([{ key: 'early' }]);
    const kept = await write([{ key: 'kept' }], 7);
    const dropped = await write([{ key: 'dropped' }], 8);
    for (let number = 0; number < 250; number++) await write([{ key: `k${number}` }]);
    await find("JMSXGroupID = 'x'");
    await indexed();
    for (const key of ['kept', 'dropped', 'k100', 'absent']) {
      const waiting = await find(`JMSXGroupID = '${key}'`, 'read_committed');
      expect(waiting, key).deep.include({ offsets: [], error: 'OFFSET_NOT_AVAILABLE' });
    }
    expect((await find("JMSXGroupID = 'early'", 'read_committed')).offsets).deep.equal([0]);
    await end(7, true);
    await end(8, false);
    expect((await find("JMSXGroupID = 'kept'", 'read_committed')).offsets).deep.equal([kept]);
    expect((await find("JMSXGroupID = 'dropped'", 'read_committed')).offsets).deep.equal([]);
    expect((await find("JMSXGroupID = 'dropped'")).offsets).deep.equal([dropped]);
    const last = await find("JMSXGroupID = 'kept'", 'read_committed');
    expect(last.skippedBytes).above(MIB);
  });

  it('are rejected by a former leader, although its indexes rule out all records', async () => {
    for (let number = 0; number < 250; number++) await write([{ key: `k${number}` }]);
    await find("JMSXGroupID = 'x'");
    await indexed();
    const range = { end: 50 };
    expect(await find("JMSXGroupID = 'x'", 'read_uncommitted', range)).include({ searchedBytes: 0 });
    const partition = 0 as PartitionIndex;
    node.change({ type: 'partitionChange', topicId, partition, leader: 2 as BrokerId });
    const rejected = await find("JMSXGroupID = 'x'", 'read_uncommitted', range);
    expect(rejected.error).equal('NOT_LEADER_OR_FOLLOWER');
  });

  it(`have the same result as without, for random records and conditions (SEED=${seed}) @extended`, async () => {
    const prng = new SimPrng(seed);
    const pick = <T>(values: readonly T[]): T => values[prng.below(values.length)]!;
    const names = ['a', 'b', 'JMSPriority'];
    const valueOf = (): string => pick(['', '4', '5', `${prng.below(300)}`, `${prng.below(300)}`]);
    const record = (): Written => ({
      key: prng.below(5) === 0 ? null : `k${prng.below(300)}`,
      headers: Array.from({ length: prng.below(4) }, () => ({
        key: pick(names),
        value: prng.below(6) === 0 ? null : encodeUtf8(valueOf()),
      })),
    });
    const open = new Set<number>();
    for (let batch = 0; batch < 400; batch++) {
      const producerId = prng.below(3) === 0 ? 7 + prng.below(3) : undefined;
      await write(Array.from({ length: 1 + prng.below(3) }, record), producerId);
      if (producerId !== undefined) open.add(producerId);
      for (const each of open) {
        if (prng.below(10) > 0) continue;
        await end(each, prng.below(2) === 0);
        open.delete(each);
      }
    }
    const condition = (depth: number): string => {
      if (depth > 0 && prng.below(2) === 0) {
        const left = condition(depth - 1);
        if (prng.below(5) === 0) return `NOT (${left})`;
        return `(${left}) ${pick(['AND', 'OR'])} (${condition(depth - 1)})`;
      }
      const value = valueOf();
      return pick([
        () => `JMSXGroupID = 'k${prng.below(320)}'`,
        () => `${pick(names)} = '${value}'`,
        () => `'${value}' = ${pick(names)}`,
        () => `${pick(names)} <> '${value}'`,
        () => `${pick(names)} = ${value === '' ? 1 : value}`,
        () => `${pick(names)} IS NULL`,
      ])();
    };
    const searches = Array.from({ length: 150 }, () => {
      const from = prng.below(3) === 0 ? prng.below(log.logEndOffset) : 0;
      const end = prng.below(3) === 0 ? from + prng.below(log.logEndOffset - from) : log.logEndOffset;
      const isolationLevel = pick(['read_committed', 'read_uncommitted'] as const);
      return { selector: condition(2), isolationLevel, range: { from, end, max: 1 + prng.below(20) } };
    });
    const results = async (rewrite = (selector: string) => selector): Promise<Found[]> => {
      const all: Found[] = [];
      for (const { selector, isolationLevel, range } of searches)
        all.push(await find(rewrite(selector), isolationLevel, range));
      return all;
    };
    // The added condition is never true, and no index can rule it out.
    const without = await results((selector) => `(${selector}) OR absent IS NOT NULL`);
    expect(without).not.to.have.length(0);
    expect(without.every(({ skippedBytes }) => skippedBytes === 0)).equal(true);
    await find("JMSXGroupID = 'x'");
    await indexed();
    const withIndexes = await results();
    const onlyOffsets = ({ offsets, error }: Found & { error?: string }): unknown => ({ offsets, error });
    for (const [index, found] of withIndexes.entries()) {
      expect(onlyOffsets(found), JSON.stringify(searches[index])).deep.equal(onlyOffsets(without[index]!));
    }
    // The comparison is useful only if there are matches, and if the indexes are used.
    const hits = withIndexes.filter(({ offsets, skippedBytes }) => offsets.length > 0 && skippedBytes > 0);
    expect(hits.length).above(10);
    expect(log.segmentCount).above(5);
  });
});
