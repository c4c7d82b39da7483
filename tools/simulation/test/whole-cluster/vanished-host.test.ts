// A host vanishes without closing its connections. Nodes and clients have their default timeouts. A paused
// host stands for it, which not even a keepalive notices in the simulator.
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { isInternalTopic, SHARE_STATE_TOPIC } from '@tidemark/core';
import { ClientFixture } from '../fixtures/client-fixture.ts';
import { application } from '../fixtures/distant-cluster.ts';
import { TimedDeliveries } from './timed-deliveries.ts';

const LIMIT_MS = 5_000;

interface Roles {
  readonly leads: (topic: string) => boolean;
  readonly isController?: boolean;
}

const ROLES: Record<string, Roles> = {
  'a follower': { leads: () => false },
  'the leader of all topics': { leads: (topic) => !isInternalTopic(topic) },
  'the coordinator of groups': { leads: (topic) => topic === '__consumer_offsets' },
  'the coordinator of transactions': { leads: (topic) => topic === '__transaction_state' },
  'the coordinator of share states': { leads: (topic) => topic === SHARE_STATE_TOPIC },
  'the coordinator of schedules': { leads: (topic) => topic === '__schedules' },
  'the active controller': { leads: () => false, isController: true },
  'all of these': { leads: () => true, isController: true },
};

const scenario = (body: (fixture: ClientFixture) => Promise<void>) => (): Promise<void> =>
  ClientFixture.run(body, { hasDefaultTimeouts: true, maxEvents: 2_000_000 });

/** Gives these roles to node 1, and all others to node 2. */
async function assignRoles(fixture: ClientFixture, { leads, isController = false }: Roles): Promise<void> {
  const { cluster } = fixture.admin;
  const topics = [...fixture.hosts[0]!.node!.serving!.node.metadata.image.topics()];
  await cluster.reassignPartitions(
    topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partition }) => ({
        topic,
        partition,
        brokerIds: leads(topic) ? [1, 2, 3] : [2, 3, 1],
      })),
    ),
  );
  await cluster.electLeaders('preferred');
  const nodeId = isController ? 1 : 2;
  if ((await cluster.describeQuorum()).leaderId !== nodeId) await cluster.transferLeadership(nodeId);
  await fixture.pause(500);
}

async function expectTimely(deliveries: TimedDeliveries, forMs: number): Promise<void> {
  const longest = Object.entries(await deliveries.measure(forMs));
  expect(deliveries.errors).to.deep.equal([]);
  expect(Object.fromEntries(longest.filter(([, ms]) => ms > LIMIT_MS))).to.deep.equal({});
}

describe('a vanished host', () => {
  for (const [name, roles] of Object.entries(ROLES)) {
    it(
      `delays nothing by more than 5 s if it was ${name} @extended`,
      scenario(async (fixture) => {
        const [vanishing, , surviving] = fixture.network.addresses;
        const deliveries = new TimedDeliveries(fixture);
        deliveries.addNodeClients();
        await deliveries.addStubs('staying', surviving!, surviving!);
        await deliveries.addStubs('moving', vanishing!, surviving!);
        await deliveries.measure(1);
        await assignRoles(fixture, roles);
        await deliveries.measure(1_000);
        fixture.main.clock.setTimer(410, () => fixture.hosts[0]!.pause());
        await expectTimely(deliveries, 5_000);
      }),
    );
  }

  it(
    'is the first bootstrap address of a new application @extended',
    scenario(async (fixture) => {
      fixture.hosts[0]!.pause();
      await fixture.pause(3_000);
      const deliveries = new TimedDeliveries(fixture);
      deliveries.addNodeClients();
      await expectTimely(deliveries, 1_000);
    }),
  );

  it(
    'has stored the lock of a job without sending it, while another job runs',
    scenario(async (fixture) => {
      const started: string[] = [];
      const mails = application(fixture, 'sender').queue<string>('mails', { partitions: 1 });
      await mails.add('first');
      // The worker knows the brokers by other names than they advertise.
      const { brokers, clock, random, transport } = fixture.process('worker').options;
      const aliases = brokers.map((address) => `alias.${address}`);
      const worker = connect(aliases, {
        clock,
        random,
        transport: (address) => transport!(address.replace('alias.', '')),
      });
      worker.queue<string>('mails').process(
        ({ data, attempt }) => {
          started.push(`${data} #${attempt}`);
          return data === 'running' ? fixture.pause(20_000) : undefined;
        },
        { concurrency: 5 },
      );
      await fixture.until(() => started.length === 1);
      await assignRoles(fixture, { leads: (topic) => topic === 'mails' });
      await fixture.pause(2_000);
      await mails.add('running');
      await fixture.until(() => started.length === 2);
      await fixture.pause(10);
      fixture.onCommitted((topic) => topic === SHARE_STATE_TOPIC && fixture.hosts[0]!.pause());
      void mails.add('unsent');
      await fixture.pause(LIMIT_MS);
      expect(started).to.deep.equal(['first #1', 'running #1', 'unsent #1']);
    }),
  );

  it(
    'is not mistaken for a broker behind a slow link',
    scenario(async (fixture) => {
      await fixture.admin.topics.create({ name: 'first' });
      fixture.setRoundTrips({ clientMs: 4_000 });
      // The client never repeats a change, so this call would fail if it were ended.
      await fixture.admin.topics.create({ name: 'second' });
    }),
  );
});
