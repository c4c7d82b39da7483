// The state of a partition in `Topic.process` when the consumer replaces the partition without a rebalance.
import { expect } from 'chai';
import type { Clock } from '@tidemark/core';
import { ProcessedPartitions, type SourceRecord } from '../../src/connect/processed-partitions.ts';
import type { Consumer } from '../../src/consumer/consumer.ts';

describe('the partitions of a topic worker', () => {
  it('lose their attempts, backoff and position when their topic is created again', async () => {
    let [epoch, isPaused] = [{}, false];
    const consumer = {
      ownershipEpoch: () => epoch,
      topicId: () => 'id',
      committed: () => Promise.resolve([undefined]),
      seekInTopic: () => expect.fail('an offset of the deleted topic would skip records of the new one'),
      pause: () => (isPaused = true),
      resume: () => (isPaused = false),
    };
    const clock = { monotonicMs: () => 0, wallMs: () => 0 } as Clock;
    const partitions = new ProcessedPartitions(consumer as unknown as Consumer<string>, clock, 'worker');
    const record = { topic: 'orders', partition: 0, offset: 0 } as unknown as SourceRecord;
    const [old] = (await partitions.adopt([record])).keys();
    old!.retries.end(0, 1, 0, 60_000);
    partitions.pause(old!, 60_000);
    expect([partitions.resumeDue(), isPaused]).to.deep.equal([60_000, true]);
    epoch = {};
    partitions.rewind(old!, 5);
    expect([partitions.resumeDue(), isPaused]).to.deep.equal([Infinity, false]);
    const [recreated] = (await partitions.adopt([record])).keys();
    expect(recreated!.retries.usedAttempts(0)).to.equal(0);
  });
});
