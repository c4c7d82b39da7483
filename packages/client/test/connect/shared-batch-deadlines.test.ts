// Jobs with different deadlines that wait in one batch while their queue is deleted and created again.
import { expect } from 'chai';
import { connect, Producer } from '@tidemark/client';
import { ClientFixture, failureOf } from '@tidemark/simulation/fixtures';

const [SHORT_MS, MIDDLE_MS, BACKOFF_MS, LONG_MS] = [1_000, 5_000, 10_000, 60_000];
const config = { 'linger.ms': 50, 'retry.backoff.ms': BACKOFF_MS, 'retry.backoff.max.ms': BACKOFF_MS };

/**
 * A full queue rejects one batch of four jobs. While the batch waits for its retry, one job expires before
 * the queue is recreated, and one afterwards. Returns the outcomes of the other two.
 */
async function recreateUnderBatch(fixture: ClientFixture, partitions: number): Promise<readonly string[]> {
  const { brokers, clock, random, transport } = fixture.main.options;
  const tidemark = connect(brokers, { clock, random, transport });
  const queue = tidemark.queue('jobs', { partitions: 1 });
  await queue.setMaxBacklog({ jobs: 1 });
  await queue.add('old');
  await tidemark.close();
  await fixture.pause(1_000);

  const producer = new Producer({ ...fixture.main.options, config, checksPartitions: true });
  const startMs = fixture.nowMs;
  const send = (value: string, timeoutMs: number): Promise<string> =>
    failureOf(producer.sendUntil({ topic: 'jobs', key: 'k', value }, clock!.monotonicMs() + timeoutMs));
  const [a, early] = [send('a', LONG_MS), send('early', SHORT_MS)];
  const [late, b] = [send('late', MIDDLE_MS), send('b', LONG_MS)];
  expect(await early).to.include('THROTTLING_QUOTA_EXCEEDED');
  expect(fixture.nowMs - startMs).to.be.closeTo(SHORT_MS, 50);
  expect(producer.metrics).to.include({ batchesSent: 1, recordsFailed: 1 });

  await fixture.admin.queues.delete('jobs');
  await fixture.admin.queues.create('jobs', { partitions });
  expect(fixture.nowMs - startMs).to.be.below(MIDDLE_MS);
  expect(await late).to.not.equal('no error');
  expect(fixture.nowMs - startMs).to.be.at.most(MIDDLE_MS + 50);
  const outcomes = await Promise.all([a, b]);
  expect(producer.metrics.bufferedBytes).to.equal(0);
  await producer.close();
  return outcomes;
}

describe('jobs with different deadlines in one batch', () => {
  it('are stored once and in order in a recreated queue, unless they have expired', () =>
    ClientFixture.run(async (fixture) => {
      expect(await recreateUnderBatch(fixture, 1)).to.deep.equal(['no error', 'no error']);
      expect(await fixture.values('jobs')).to.deep.equal(['a', 'b']);
    }));

  it('are not stored in their old partition if the recreated queue has more partitions', () =>
    ClientFixture.run(async (fixture) => {
      for (const outcome of await recreateUnderBatch(fixture, 3))
        expect(outcome).to.include('was created again with 3 partitions');
      expect(await fixture.values('jobs')).to.deep.equal([]);
    }));
});
