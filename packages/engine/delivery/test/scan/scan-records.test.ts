import { expect } from 'chai';
import { decodeUtf8, encodeUtf8, isFailure, type Offset, type TopicName } from '@tidemark/core';
import { BatchBuilder } from '@tidemark/record';
import type { Partition, TransactionMarker } from '@tidemark/replica';
import { at, batch, codecs, ReplicaNode } from '../../../replica/test/replica-node.ts';
import { ALL_RECORDS, COMMITTED_RECORDS } from '../../src/scan/job-selection.ts';
import { rangeOfOffsets, scanRecords, type ScanBudget, type ScanRange } from '../../src/scan/scan-records.ts';

describe('a scan of a partition', () => {
  let node: ReplicaNode;
  let partition: Partition;
  beforeEach(async () => {
    node = await ReplicaNode.start();
    await node.createTopic('t');
    partition = node.replicas.findPartition(at('t')) as Partition;
  });
  afterEach(() => node.close());

  /** Each read as its jobs, their number, and whether that can still change. */
  async function scan(range: Partial<ScanRange>, budget: ScanBudget = {}) {
    const reads: string[] = [];
    const source = { partition, clock: node.clock, codecs };
    const whole = { selection: COMMITTED_RECORDS, from: 0, to: Infinity, ...range };
    const result = await node.clock.settle(
      scanRecords(source, whole, budget, (records) => {
        const values = Array.from(records.jobs(), (job) => decodeUtf8(job.value()!).trim());
        reads.push(`${values.join()} (${records.countJobs()}${records.isFinal ? '' : ' or more'})`);
        return 'continue';
      }),
    );
    return { reads, nextOffset: isFailure(result) ? result.error : result.nextOffset };
  }

  async function inTransaction(producerId: number, value: string, committed?: boolean): Promise<void> {
    const builder = new BatchBuilder({ capacityBytes: 128 });
    builder.append(1_800_000_000_000, null, encodeUtf8(value));
    const bytes = builder.build({ producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true });
    await node.clock.settle(node.beginTransactional('t', bytes.slice()));
    if (committed === undefined) return;
    const marker = { producerId, producerEpoch: 1, coordinatorEpoch: 0, transactionVersion: 2, committed };
    const address = { topic: 't' as TopicName, topicId: partition.topicId, partition: partition.index };
    await node.clock.settle(node.replicas.appendMarker(address, marker as TransactionMarker, 1_000));
  }

  it('finds committed jobs on both sides of an open transaction, and no aborted ones', async () => {
    await inTransaction(1, 'aborted', false);
    await inTransaction(2, 'a', true);
    await inTransaction(3, 'open');
    await inTransaction(4, 'aborted', false);
    await inTransaction(5, 'b', true);
    expect(await scan({})).to.deep.equal({ reads: ['a (1)', 'b (1 or more)'], nextOffset: 9 });
    expect((await scan({ selection: ALL_RECORDS })).reads).to.deep.equal(['aborted,a,open,aborted,b (5)']);
  });

  it('applies the range and the filter within a batch', async () => {
    await node.produce('t', batch('a', 'b', 'c', 'd', 'e'));
    expect(await scan({ from: 1, to: 4 })).to.deep.equal({ reads: ['b,c,d (3)'], nextOffset: 4 });
    const filter = { matches: ({ offset }: { readonly offset: Offset }) => offset % 2 === 0 };
    expect((await scan({ selection: { isCommitted: true, filter }, to: 4 })).reads).to.deep.equal([
      'a,c (2)',
    ]);
  });

  it('reads only near the wanted offsets, and at least once within its budget', async () => {
    for (const value of ['a', 'b', 'c', 'd']) await node.produce('t', batch(value.padEnd(300_000)));
    expect((await scan(rangeOfOffsets(ALL_RECORDS, [1, 3]))).reads).to.deep.equal(['b (1)', 'd (1)']);
    for (const budget of [{ maxBytes: 1 }, { deadlineMs: 0 }]) {
      expect(await scan({ from: 1 }, budget)).to.deep.equal({ reads: ['b (1)'], nextOffset: 2 });
    }
  });

  it('fails on a broker that does not lead the partition', async () => {
    await node.produce('t', batch('a'));
    node.change({
      type: 'partitionChange',
      topicId: partition.topicId,
      partition: partition.index,
      leader: -1,
    });
    expect(await scan({})).to.deep.equal({ reads: [], nextOffset: 'LEADER_NOT_AVAILABLE' });
  });
});
