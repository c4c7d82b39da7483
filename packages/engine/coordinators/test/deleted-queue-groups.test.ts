// The share group of a queue that is deleted while the group's coordinator is not available.
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { ClientFixture, type SimHost } from '@tidemark/simulation/fixtures';

const MIB = 1024 * 1024;
const memory = (bytes: number): string[] => [`state.max.bytes=${bytes}`];
const OPTIONS = { brokerSettings: memory(4 * MIB), segmentBytes: 64 * 1024, maxEvents: 2_000_000 };

/** Far less than the 10 minutes between two regular cleanings. */
const RECOVERY_MS = 15_000;

const coordinatorOf = ({ hosts }: ClientFixture, groupId: string): SimHost | undefined =>
  hosts.find(({ node }) => node?.groups?.groupIds().some((each) => each === groupId));

/** Gives the queues `mails` and `kept` a group without members. Both are bound to the topic `events`. */
async function createQueues(fixture: ClientFixture): Promise<void> {
  const { brokers, clock, random, transport } = fixture.main.options;
  const tidemark = connect(brokers, { clock, random, transport });
  await fixture.admin.topics.create({ name: 'events', partitions: 1 });
  for (const name of ['mails', 'kept']) {
    await fixture.admin.queues.create(name, { partitions: 1 });
    const queue = tidemark.queue(name);
    await queue.bind('events', '#');
    await queue.add(1);
    await new Promise((resolve) => queue.process(resolve));
  }
  await tidemark.close();
  await fixture.pause(3_000);
}

async function expectOnlyKeptGroup(fixture: ClientFixture): Promise<void> {
  await fixture.pause(RECOVERY_MS);
  const { groups, incomplete } = await fixture.admin.groups.list();
  expect(incomplete).to.deep.equal([]);
  const shareGroups = groups.filter(({ type }) => type === 'share');
  expect(shareGroups.map(({ groupId }) => groupId)).to.deep.equal(['kept']);
}

const scenario = (name: string, run: (fixture: ClientFixture) => Promise<void>): void =>
  void it(name, () => ClientFixture.run(run, OPTIONS));

describe('the group of a deleted queue @extended', () => {
  scenario('is deleted when its unloaded partition is loaded', async (fixture) => {
    const { admin } = fixture;
    await createQueues(fixture);
    for (let index = 0; index < 60; index++) {
      const offsets = [{ topic: 'events', partition: 0, offset: 0 }];
      await admin.groups.alterOffsets(`${index}`.padEnd(5_000, '-'), offsets);
    }
    fixture.useBrokerSettings(memory(MIB));
    await fixture.restartBrokers();
    const problems = async () => (await admin.cluster.health()).reasons.map(({ what }) => what);
    for (let waitedMs = 0; !(await problems()).includes('unloaded-partitions'); waitedMs += 1_000) {
      expect(waitedMs, 'the time until health reports the partition').to.be.below(RECOVERY_MS);
      await fixture.pause(1_000);
    }
    expect(coordinatorOf(fixture, 'mails')).to.equal(undefined);
    await admin.queues.delete('mails');
    fixture.useBrokerSettings(memory(4 * MIB));
    await fixture.restartBrokers();
    await expectOnlyKeptGroup(fixture);
  });

  scenario('is deleted by the next coordinator after a failover', async (fixture) => {
    await createQueues(fixture);
    const host = coordinatorOf(fixture, 'mails')!;
    // The coordinator receives the request to delete the group, but cannot commit that.
    fixture.stopReplicationFrom(host);
    const deleted = fixture.admin.queues.delete('mails');
    await fixture.pause(300);
    host.end('kill');
    // This repairs the links of the broker.
    for (const other of fixture.hosts) fixture.slowDown(host, other, 1);
    await deleted;
    await fixture.pause(5_000);
    host.start();
    await expectOnlyKeptGroup(fixture);
  });

  scenario('is deleted when its offline partition has a leader again', async (fixture) => {
    const { admin } = fixture;
    await createQueues(fixture);
    const host = coordinatorOf(fixture, 'mails')!;
    const { partitions } = await admin.topics.describe('__consumer_offsets');
    await admin.cluster.reassignPartitions(
      partitions.map(({ partition }) => ({ topic: '__consumer_offsets', partition, brokerIds: [host.id] })),
    );
    await fixture.pause(5_000);
    host.end('kill');
    await fixture.pause(5_000);
    await admin.queues.delete('mails');
    host.start();
    await expectOnlyKeptGroup(fixture);
  });
});
