import { expect } from 'chai';
import { failure, type Failure, type Offset } from '@tidemark/core';
import type { Partition } from '@tidemark/replica';
import {
  EventLogRetention,
  type EventLogRetentionOptions,
} from '../../src/job-events/event-log-retention.ts';

describe('the retention of an event log', () => {
  it('waits until every partition of the queue and of its bound topics has applied the events', async () => {
    const topic = (id: string, count: number) => ({
      id,
      partitions: Array.from({ length: count }, (_, partition) => ({ partition, leader: 1 })),
    });
    const applied: Record<string, number | Failure> = {
      own0: 100,
      own1: 40,
      bound0: failure('LEADER_NOT_AVAILABLE'),
    };
    const retention = new EventLogRetention({
      clock: { wallMs: () => 0 },
      image: () => ({
        queueOwning: () => ({ role: 'job-events', queue: { name: 'mails' } }),
        topicByName: () => topic('own', 2),
        boundTopics: () => [topic('bound', 1)],
      }),
      checkpoints: {
        request: ({ topicId, partition }: { topicId: string; partition: number }) =>
          Promise.resolve(applied[topicId + `${partition}`]),
      },
    } as unknown as EventLogRetentionOptions);
    const expiredSegments = (_nowMs: number, end: number) => Promise.resolve({ sizeBytes: end });
    const log = {
      leading: {},
      highWatermark: 100,
      log: { logStartOffset: 5 },
      localLog: { expiredSegments },
    } as unknown as Partition;
    const floor = async (): Promise<number> => {
      await retention.update(log, 'retention');
      return retention.neededFrom(log, 0 as Offset, 'retention');
    };
    expect(await floor()).to.equal(5);
    applied['bound0'] = 100;
    expect(await floor()).to.equal(40);
    applied['own1'] = 100;
    expect(await floor()).to.equal(100);
  });
});
