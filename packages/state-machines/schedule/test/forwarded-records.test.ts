import type { PartitionIndex, ProducerId } from '@tidemark/core';
import type { ScheduledRecord } from '@tidemark/schedule';
import { expect } from 'chai';
import { orders, record, Schedules } from './schedules.ts';

const origin = { ...orders, partition: 9 as PartitionIndex };
const destination = { ...orders, origin };

const forward = (schedules: Schedules, producerId: number, ...records: ScheduledRecord[]) =>
  schedules.responseText({
    type: 'forward',
    destination,
    records,
    producerId: producerId as ProducerId,
    maxWaiting: 2,
  });

describe('forwarded records', () => {
  it('keep their position and producer ID through compaction and a failover', () => {
    const before = new Schedules();
    forward(before, 20, record(4, 500), record(5, 0));
    // The same offset in the target.
    before.accept(record(4, 60_000));
    before.pass(0);
    before.compact();
    const schedules = before.failedOver();
    forward(schedules, 21, record(5, 0), record(6, 0));
    expect(schedules.shard.waitingCount).to.equal(1);
    schedules.pass(0);
    expect(schedules.delivered).to.deep.equal(['r4', 'r5', 'r6']);
    expect(schedules.shard.producerIdOf(destination)).to.equal(20);
  });

  it('are throttled at the limit', () => {
    const schedules = new Schedules();
    forward(schedules, 20, record(1, 0), record(2, 0));
    expect(forward(schedules, 20, record(3, 0))).to.equal('THROTTLING_QUOTA_EXCEEDED');
    schedules.pass(0);
    expect(forward(schedules, 20, record(3, 0))).to.equal('ok');
  });

  it('advance the position at which the next leader of their origin continues', () => {
    const schedules = new Schedules();
    const request = { type: 'accept', destination: origin, records: [] } as const;
    for (const offset of [8, 3]) schedules.send({ ...request, forwarded: record(offset, 0).source });
    expect(schedules.failedOver().send(request)).to.deep.include({ accepted: record(8, 0).source });
  });
});
