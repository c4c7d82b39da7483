import { expect } from 'chai';
import type { PartitionIndex, TopicName } from '@tidemark/core';
import type { Partition } from '@tidemark/replica';
import { SimClock } from '@tidemark/simulation';
import type { PartitionJobCounts } from '../../src/backlog/job-queries.ts';
import { WaitingJobs } from '../../src/backlog/waiting-jobs.ts';

describe('WaitingJobs', () => {
  it('counts 32 partitions at a time in turn, and forgets moved partitions', async () => {
    let [groups, waiting] = [50, 1];
    const address = { topic: 'mails' as TopicName, topicId: undefined, partition: 0 as PartitionIndex };
    const jobs = new WaitingJobs({
      clock: new SimClock(),
      replicas: {
        findPartition: () => ({ highWatermark: 2, log: { logStartOffset: 0 } }) as unknown as Partition,
      },
      queries: { count: () => Promise.resolve({ ok: true, waiting } as PartitionJobCounts) },
      metrics: {
        *queuePartitions() {
          for (let at = 0; at < groups; at++) yield { groupId: `sender-${at}`, address };
        },
      },
    });
    expect([await jobs.count(), await jobs.count()]).to.deep.equal([undefined, 50]);
    waiting = 2;
    expect([await jobs.count(), await jobs.count()]).to.deep.equal([82, 100]);
    groups = 10;
    expect(await jobs.count()).to.equal(20);
  });
});
