// The memory of record IDs. packages/engine/delivery/test/record-ids/record-ids.test.ts has their other
// rules.
import { expect } from 'chai';
import { adminService } from '@tidemark/grpc';
import { BatchBuilder, JOB_ID_HEADER, RECORD_ID_HEADER } from '@tidemark/record';
import { until } from '../../../../test/eventually.ts';
import { TestBroker } from './harness.ts';

describe('record.ids.max.bytes', () => {
  let broker: TestBroker;
  before(async () => {
    broker = await TestBroker.start({
      'record.ids.max.bytes': '40000',
      'share.coordinator.state.topic.num.partitions': '1',
    });
  });
  after(() => broker.stop());

  async function send(topic: string, round: number, key = RECORD_ID_HEADER): Promise<string> {
    const builder = new BatchBuilder({ capacityBytes: 8_192 });
    for (let at = 0; at < 100; at++)
      builder.append(Date.now(), null, null, [{ key, value: Buffer.from(`${round}/${at}`) }]);
    const { error, duplicateJobs } = await broker.produce({
      topic,
      partition: 0,
      batches: Buffer.from(builder.build({})),
    });
    return error?.name ?? (duplicateJobs.length === 100 ? 'duplicate' : 'stored');
  }

  it('refuses new IDs of a topic instead of forgetting any, and leaves room for other topics and for jobs @extended', async () => {
    for (const topic of ['busy', 'quiet', 'next'])
      await broker.createTopic(topic, 1, { 'record.id.window.ms': '600000' });
    let rounds = 0;
    while (rounds < 25 && (await send('busy', rounds)) === 'stored') rounds++;
    expect(await send('busy', rounds)).to.equal('THROTTLING_QUOTA_EXCEEDED');
    for (const round of [0, rounds - 1]) expect(await send('busy', round)).to.equal('duplicate');
    expect(await send('quiet', 0)).to.equal('stored');
    await until(async () => (await send('busy', 0, JOB_ID_HEADER)) === 'stored');
    await broker.call(adminService.DeleteTopics, { topics: [{ name: 'busy' }] });
    for (let round = 0; round < rounds - 1; round++)
      await until(async () => (await send('next', round)) === 'stored');
  });
});
