import { mock } from 'node:test';
import { expect } from 'chai';
import { stringDeserializer } from '@tidemark/client';
import { FETCHES_PER_PASS } from '../../src/fetch/fetcher.ts';
import { ReadReplicas } from '../../src/fetch/read-replicas.ts';
import { batchOf } from '../batches.ts';
import { quiet, until } from '../fakes/test-clock.ts';
import { pollValues, startFixture, type Fixture } from '../fixture.ts';

describe('a consumer with many partitions', () => {
  let fixture: Fixture;
  before(async () => {
    fixture = await startFixture();
  });
  after(() => fixture.stop());

  it('starts to fetch them in several turns of the event loop, and each of them once', async () => {
    const { cluster, clock } = fixture;
    const count = 2 * FETCHES_PER_PASS + 1;
    const { partitions } = cluster.addTopic('orders', count);
    partitions.at(-1)!.place(batchOf(['last']));
    const consumer = fixture.consumer<Uint8Array, string>({ valueDeserializer: stringDeserializer });
    // From here on, timers fire only when the test advances the time.
    clock.hurryMs = 0;
    const assignment = partitions.map((_, partition) => ({ topic: 'orders', partition }));
    consumer.assign(assignment.map((each) => ({ ...each, position: 0 })));
    const values = pollValues(consumer, 1);
    await until(() => cluster.fetchPositions.length > 0);
    await quiet();
    expect(cluster.fetchPositions.length).to.be.below(count);
    clock.hurryMs = 1;
    clock.advance(1);
    expect(await values).to.deep.equal(['last']);
    expect(cluster.fetchPositions).to.have.length(count);
  });

  it('does no work for idle partitions when it has processed a batch', async () => {
    const [count, batchCount] = [100, 50];
    const { partitions } = fixture.cluster.addTopic('events', count);
    for (let at = 0; at < batchCount; at++) partitions[0]!.place(batchOf([`${at}`]));
    const consumer = fixture.consumer();
    consumer.assign(partitions.map((_, partition) => ({ topic: 'events', partition, position: 0 })));
    const visits = mock.method(ReadReplicas.prototype, 'select').mock;
    const visitCounts: number[] = [];
    const running = consumer.run({ eachBatch: () => void visitCounts.push(visits.callCount()) });
    await until(() => visitCounts.length === batchCount).finally(() => visits.restore());
    await consumer.close();
    await running;
    // A change of the metadata may cause a few passes over all partitions.
    expect(visitCounts.at(-1)! - visitCounts[0]!).to.be.below(5 * count);
  });
});
