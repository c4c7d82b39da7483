// A producer offers twice as much as a link between brokers carries. All timeouts have their defaults.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { ClientFixture } from '@tidemark/simulation/fixtures';

const BYTES_PER_MS = 50;
const SEND_INTERVAL_MS = 200;
const LAG_TIME_MS = 30_000;

/**
 * Returns the state of a partition on broker 1 after `replica.lag.time.max.ms`, and after twice that time.
 */
async function overload(fixture: ClientFixture, slowIds: readonly number[]) {
  const leader = fixture.hosts[0]!;
  await fixture.admin.cluster.transferLeadership(2);
  await fixture.admin.topics.create({ name: 'orders', assignments: [[1, 2, 3]] });
  const producer = new Producer({ ...fixture.main.options, config: { 'max.request.size': 50_000 } });
  const value = new Uint8Array(2 * BYTES_PER_MS * SEND_INTERVAL_MS);
  for (const id of slowIds) fixture.limitBandwidth(leader, fixture.hosts[id - 1]!, BYTES_PER_MS);
  let writeMs = 0;
  const run = async () => {
    for (let ms = 0; ms < LAG_TIME_MS; ms += SEND_INTERVAL_MS) {
      const sentMs = fixture.nowMs;
      void producer.send({ topic: 'orders', value }).then(() => (writeMs = fixture.nowMs - sentMs));
      await fixture.pause(SEND_INTERVAL_MS);
    }
    const { image } = leader.node!.serving!.node.metadata;
    const { isr, partitionEpoch } = image.topicByName('orders')!.partitions[0]!;
    const impairments = image.brokers().flatMap(({ id }) => image.impairments(id));
    return { isr, partitionEpoch, impairments, isFast: writeMs < 1_000 };
  };
  return [await run(), await run()];
}

const scenario = (body: (fixture: ClientFixture) => Promise<void>) => (): Promise<void> =>
  ClientFixture.run(body, { hasDefaultTimeouts: true, maxEvents: 1_000_000 });

describe('followers that slow down a producer @extended', () => {
  it(
    'leave the ISR within replica.lag.time.max.ms, and stay out',
    scenario(async (fixture) => {
      const state = { isr: [1, 2], partitionEpoch: 1, impairments: [], isFast: true };
      expect(await overload(fixture, [3])).to.deep.equal([state, state]);
    }),
  );

  it(
    'stay in the ISR if they are equally slow',
    scenario(async (fixture) => {
      const state = { isr: [1, 2, 3], partitionEpoch: 0, impairments: [], isFast: false };
      expect(await overload(fixture, [2, 3])).to.deep.equal([state, state]);
    }),
  );
});
