// Records that are deleted by retention or DeleteRecords before a consumer has read them. It resumes at the
// log start offset and reports the gap.
import { expect } from 'chai';
import { stringDeserializer, type UnreadDeletion } from '@tidemark/client';
import { batchOf } from '../batches.ts';
import type { FakePartition } from '../fakes/fake-cluster.ts';
import { numbered, pollValues, rejection, startFixture, type Fixture } from '../fixture.ts';

const at = { topic: 'orders', partition: 0 };

describe('records deleted before they are read', () => {
  let fixture: Fixture;
  let log: FakePartition;
  beforeEach(async () => {
    fixture = await startFixture();
    log = fixture.cluster.addTopic('orders').partitions[0]!;
    for (const value of numbered(10)) log.place(batchOf([value], 1_700_000_000_000));
  });
  afterEach(() => fixture.stop());

  const reader = (policy: string, groupId?: string) => {
    const deletions: UnreadDeletion[] = [];
    const consumer = fixture.consumer<Uint8Array, string>({
      valueDeserializer: stringDeserializer,
      groupId,
      config: { 'auto.offset.reset': policy },
      onDeletion: (deletion) => deletions.push(deletion),
    });
    return { consumer, deletions };
  };

  for (const policy of ['latest', 'earliest', 'by_duration:PT0S']) {
    it(`are reported, and all remaining ones are read (${policy})`, async () => {
      const { consumer, deletions } = reader(policy);
      consumer.assign([{ ...at, position: 2 }]);
      log.logStartOffset = 6;
      expect(await pollValues(consumer, 4)).to.deep.equal(numbered(10).slice(6));
      expect(deletions).to.deep.equal([{ ...at, from: 2, to: 6, count: 4 }]);
      expect(consumer.metrics.offsetsDeletedUnread).to.equal(4);
    });
  }

  it('are reported to a group that was offline', async () => {
    const first = reader('earliest', 'billing');
    first.consumer.subscribe(['orders']);
    await pollValues(first.consumer, 3);
    await first.consumer.commit([{ ...at, offset: 3 }]);
    await first.consumer.close();
    log.logStartOffset = 8;
    const second = reader('latest', 'billing');
    second.consumer.subscribe(['orders']);
    expect(await pollValues(second.consumer, 2)).to.deep.equal(['v8', 'v9']);
    expect(second.deletions).to.deep.equal([{ ...at, from: 3, to: 8, count: 5 }]);
  });

  it('cause an error with auto.offset.reset=none', async () => {
    const { consumer, deletions } = reader('none');
    consumer.assign([{ ...at, position: 2 }]);
    log.logStartOffset = 6;
    const error = await rejection(consumer.poll({ timeoutMs: 100_000 }));
    expect(error.message).to.match(/OFFSET_OUT_OF_RANGE.*orders-0: offset 2 is outside the log/);
    expect(deletions).to.deep.equal([]);
  });

  it('are not reported for a position beyond the end', async () => {
    const { consumer, deletions } = reader('earliest');
    consumer.assign([{ ...at, position: 20 }]);
    expect(await pollValues(consumer, 10)).to.deep.equal(numbered(10));
    expect(deletions).to.deep.equal([]);
  });
});
