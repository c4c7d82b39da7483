// A flood of calls meets other features. Each time, the light client is served, every confirmed record is
// stored, no refused one is, no broker is fenced, and the accounts end with their clients.
import { expect } from 'chai';
import { flood, type FloodOptions, type FloodResult } from '../../src/clients/flood.ts';
import { ClientFixture } from '../fixtures/client-fixture.ts';
import { BackedUpCluster } from '../fixtures/lost-cluster.ts';

const HEAVY = 'gateway-heavy';
const LIGHT = 'gateway-light';
/** A broker can start 100 calls of the heavy client per second. */
const BUSY = {
  costs: { requestMs: (client: string) => (client === HEAVY ? 10 : 0.1) },
  segmentBytes: 1024 * 1024,
  maxEvents: 1_000_000,
};

/** Both clients call the first broker. */
async function floodBesideLightClient(
  fixture: ClientFixture,
  heavyOptions: Partial<FloodOptions> = {},
): Promise<FloodResult> {
  const fenced = new Set<number>();
  fixture.hosts[0]!.node!.serving!.node.metadata.onImage((image) => {
    for (const broker of image.brokers()) if (broker.fenced) fenced.add(broker.id);
  });
  const shared = {
    address: fixture.network.addresses[0]!,
    valueBytes: 0,
    forMs: heavyOptions.forMs ?? 2_000,
  };
  const [heavy, light] = await Promise.all([
    flood(fixture.process(HEAVY), {
      ...shared,
      topic: 'heavy',
      callsPerSecond: 300,
      timeoutMs: 2_000,
      ...heavyOptions,
    }),
    flood(fixture.process(LIGHT), { ...shared, topic: 'light', callsPerSecond: 10, timeoutMs: 1_000 }),
  ]);
  expect(light, 'the light client').to.deep.include({ refused: [], failed: [] });
  expect(heavy.refused.length, 'refused').to.be.above(0);
  expect([...fenced], 'fenced').to.deep.equal([]);
  await fixture.checkAccountsEnd([HEAVY, LIGHT]);
  return heavy;
}

async function expectStored(fixture: ClientFixture, { stored, failed }: FloodResult): Promise<void> {
  const found = (await fixture.values('heavy')).map(Number);
  expect(stored.length, 'confirmed').to.be.above(0);
  expect(found.filter((number) => !failed.includes(number))).to.have.members(stored);
}

const createTopic = ({ admin }: ClientFixture, name: string, replicas = [1, 2, 3]) =>
  admin.topics.create({ name, assignments: [replicas] });

describe('a flood of calls @extended', () => {
  it('is limited if a slow link to a follower is the bottleneck', () =>
    ClientFixture.run(
      async (fixture) => {
        await createTopic(fixture, 'heavy', [1, 2]);
        await createTopic(fixture, 'light', [1, 3]);
        // The event loop has time to spare, but the link carries fewer than 100 records per second.
        fixture.limitBandwidth(fixture.hosts[0]!, fixture.hosts[1]!, 100);
        const heavy = await floodBesideLightClient(fixture, {
          valueBytes: 1_000,
          callsPerSecond: 400,
          forMs: 14_000,
        });
        expect(heavy.stored.filter((number) => number >= 4_400).length, 'in the last 3 s').to.be.above(200);
        await expectStored(fixture, heavy);
      },
      { ...BUSY, costs: { requestMs: () => 0.1 }, hasDefaultTimeouts: true },
    ));

  it('continues in a topic that is recreated on another leader while calls wait', () =>
    ClientFixture.run(async (fixture) => {
      for (const name of ['heavy', 'light']) await createTopic(fixture, name);
      const startedMs = fixture.nowMs;
      const recreate = async (): Promise<number> => {
        await fixture.pause(500);
        await fixture.admin.topics.delete('heavy');
        await createTopic(fixture, 'heavy', [2, 3, 1]);
        return fixture.nowMs - startedMs;
      };
      const [{ stored, refused }, recreatedMs] = await Promise.all([
        floodBesideLightClient(fixture),
        recreate(),
      ]);
      const found = (await fixture.values('heavy')).map(Number);
      const later = stored.filter((number) => number > 0.3 * recreatedMs);
      expect(later.length).to.be.above(20);
      expect(found).to.include.members(later).and.not.include(stored[0]);
      expect(found.filter((number) => refused.includes(number))).to.deep.equal([]);
    }, BUSY));

  it('stays within the quota of its owner', () =>
    ClientFixture.run(async (fixture) => {
      for (const name of ['heavy', 'light']) await createTopic(fixture, name);
      await fixture.admin.security.alterQuotas({ user: HEAVY }, { producer_byte_rate: 10_000 });
      const heavy = await floodBesideLightClient(fixture, { valueBytes: 1_000, forMs: 4_000 });
      await expectStored(fixture, heavy);
      // Without the quota, about 400 records would be stored.
      expect(await fixture.values('heavy')).to.have.length.below(200);
    }, BUSY));

  it('stops neither a backup nor its restore', async () => {
    let confirmed: FloodResult;
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['heavy', 'light']);
      await cluster.setInterval(1);
      confirmed = await floodBesideLightClient(cluster.fixture, { forMs: 3_000 });
      expect(cluster.backups.length, 'backups during the flood').to.be.above(0);
      await cluster.upload();
      await cluster.backUp();
    }, BUSY);
    await lost.successor(async (cluster) => {
      const { fixture } = cluster;
      // The application has survived, and calls every broker while its topic does not exist yet.
      const options = { topic: 'light', callsPerSecond: 200, valueBytes: 0, timeoutMs: 2_000, forMs: 4_000 };
      const floods = fixture.network.addresses.map((address) =>
        flood(fixture.process(HEAVY), { ...options, address }),
      );
      expect((await cluster.restore()).result).to.equal('restored');
      for (const { stored } of await Promise.all(floods)) expect(stored.length).to.be.above(0);
      await fixture.checkAccountsEnd([HEAVY]);
      await expectStored(fixture, confirmed);
    }, BUSY);
  });
});
