// Admin requests that go to partition leaders.
import { expect } from 'chai';
import { Admin } from '@tidemark/client/admin';
import { batchOf } from '../batches.ts';
import { seededRandom } from '../fakes/test-clock.ts';
import { rejection, startFixture, type Fixture } from '../fixture.ts';

describe('deleteRecords', () => {
  let fixture: Fixture;
  let admin: Admin;
  beforeEach(async () => {
    fixture = await startFixture();
    const { cluster, clock } = fixture;
    admin = new Admin({ brokers: cluster.bootstrap, clock, random: seededRandom() });
  });
  afterEach(async () => {
    await admin.close();
    await fixture.stop();
  });

  it('resolves `end` once, so that retries do not delete newer records', async () => {
    const { cluster } = fixture;
    const log = cluster.addTopic('orders', 1).partitions[0]!;
    for (const value of ['a', 'b']) log.place(batchOf([value]));
    cluster.onDelete = () => {
      if (cluster.deletions.length > 2) return undefined;
      log.place(batchOf(['later']));
      return 'REQUEST_TIMED_OUT';
    };
    const deleted = await admin.topics.deleteRecords([
      { topic: 'orders', partition: 0, beforeOffset: 'end' },
    ]);
    expect(deleted).to.deep.equal([{ topic: 'orders', partition: 0, logStartOffset: 2 }]);
    expect(cluster.deletions).to.deep.equal([2, 2, 2]);
  });

  it('reports the last response, even if the timeout ends a later request', async () => {
    const { cluster, clock } = fixture;
    cluster.addTopic('orders', 1);
    const endMs = clock.monotonicMs() + 60_000;
    cluster.onDelete = () =>
      endMs - clock.monotonicMs() < 1_400 ? 'REQUEST_TIMED_OUT' : 'NOT_ENOUGH_REPLICAS';
    const error = await rejection(
      admin.topics.deleteRecords([{ topic: 'orders', partition: 0, beforeOffset: 0 }]),
    );
    expect(error.message).to.contain('NOT_ENOUGH_REPLICAS');
  });

  it('accepts offsets and `end`', async () => {
    const { cluster } = fixture;
    const { partitions } = cluster.addTopic('orders', 2);
    for (const value of ['a', 'b', 'c']) partitions[1]!.place(batchOf([value]));
    const deleted = await admin.topics.deleteRecords([
      { topic: 'orders', partition: 0, beforeOffset: 0 },
      { topic: 'orders', partition: 1, beforeOffset: 'end' },
    ]);
    expect(deleted.map(({ logStartOffset }) => logStartOffset)).to.deep.equal([0, 3]);
  });
});
