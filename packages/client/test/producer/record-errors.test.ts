// A producer fails only the records that a broker names in its error.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { ClientFixture } from '@tidemark/simulation/fixtures';

describe('a batch with invalid records', () => {
  const cases = {
    'many small batches': { count: 300, every: 17, config: { 'batch.size': 200 } },
    'batches of one record': { count: 20, every: 3, config: { 'batch.size': 1 } },
    'more errors than a response lists': {
      count: 2_400,
      every: 2,
      config: { 'batch.size': 100_000, 'compression.type': 'gzip' },
    },
    'no idempotence and no retries': {
      count: 10,
      every: 3,
      config: { 'enable.idempotence': false, retries: 0 },
    },
  } as const;
  for (const [name, { count, every, config }] of Object.entries(cases)) {
    it(`delivers the others once, in order and without a backoff: ${name}`, () =>
      ClientFixture.run(async (fixture) => {
        const topic = 'accounts';
        await fixture.admin.topics.create({
          name: topic,
          partitions: 1,
          configs: { 'cleanup.policy': 'compact' },
        });
        await fixture.pause(500);
        const backoff = { 'retry.backoff.ms': 10_000, 'retry.backoff.max.ms': 10_000 };
        const producer = new Producer({ ...fixture.main.options, config: { ...config, ...backoff } });
        const keys = Array.from({ length: count }, (_, at) => (at % every === 1 ? null : `${at}`));
        const startedMs = fixture.nowMs;
        const sent = Promise.allSettled(keys.map((key) => producer.send({ topic, key, value: key })));
        await producer.flush();
        const valid = keys.filter((key) => key !== null);
        expect(producer.metrics).to.include({
          recordsAcknowledged: valid.length,
          recordsFailed: count - valid.length,
        });
        expect(fixture.nowMs - startedMs).to.be.below(5_000);
        const stored = await fixture.values(topic);
        expect(stored).to.deep.equal(valid);
        const byReceipt = (await sent).map((each) =>
          each.status === 'rejected' ? null : stored[each.value.offset],
        );
        expect(byReceipt).to.deep.equal(keys);
      }));
  }
});
