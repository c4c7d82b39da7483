// Faults that clients feel, although the metadata shows nothing.
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { ClientFixture } from '@tidemark/simulation/fixtures';

const findings = async ({ admin }: ClientFixture, timeoutMs = 5_000): Promise<string> =>
  (await admin.cluster.health({ timeoutMs })).reasons
    .map(({ what, detail }) => `${what}: ${detail}`)
    .join('\n');

async function prepare(fixture: ClientFixture) {
  const { leaderId } = await fixture.admin.cluster.describeQuorum();
  const controller = fixture.hosts.find(({ id }) => id === leaderId)!;
  const [one, other] = fixture.hosts.filter((host) => host !== controller);
  await fixture.admin.topics.create({ name: 'orders', assignments: [[one!.id, other!.id, leaderId]] });
  await fixture.pause(500);
  expect(await findings(fixture)).to.equal('');
  return { controller, one: one!, other: other! };
}

describe('the health of a simulated cluster', () => {
  it('names a cut link that the controller is not part of', () =>
    ClientFixture.run(async (fixture) => {
      const { one, other } = await prepare(fixture);
      fixture.cutLink(one, other);
      expect(await findings(fixture)).to.match(
        new RegExp(`^broken-links: .* between node ${one.id} and node ${other.id}\\..*$`),
      );
    }));

  it('tells a cut link to the controller from a dead node @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { controller, one } = await prepare(fixture);
      fixture.cutLink(controller, one);
      await fixture.pause(10_000);
      // The client asks the nodes in turn.
      for (let call = 0; call < 6; call++)
        expect(await findings(fixture))
          .to.match(/^broken-links/)
          .and.not.match(/does not respond|no-controller/);
    }));

  it('names a follower for which writes wait @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { one, other } = await prepare(fixture);
      const producer = new Producer(fixture.main.options);
      await producer.send({ topic: 'orders', value: 'first' });
      fixture.stopReplicationFrom(one);
      producer.send({ topic: 'orders', value: 'second' }).catch(() => undefined);
      await fixture.pause(550);
      // The simulated brokers remove a follower from the ISR after 800 ms.
      expect(await findings(fixture, 400)).to.contain(
        `slow-followers: broker ${other.id} is a slow follower`,
      );
    }));

  it('names a broker that only this client cannot reach, even if it is the controller @extended', () =>
    ClientFixture.run(async (fixture) => {
      const { controller } = await prepare(fixture);
      fixture.network.cut('main', fixture.network.addresses[fixture.hosts.indexOf(controller)]!);
      expect(await findings(fixture)).to.match(
        new RegExp(`^unreachable-brokers: broker ${controller.id} runs.*$`),
      );
    }));

  it('tells a load balancer from a broker that advertises addresses of another network', () =>
    ClientFixture.run(async ({ main: { options }, network }) => {
      const healthThrough = (targets: readonly string[]) => {
        const connections = targets.map((target) => options.transport!(target));
        let calls = 0;
        const next = () => connections[calls++ % connections.length]!;
        const unreachable = () => Promise.reject(new TidemarkError('NETWORK_EXCEPTION', 'no route'));
        return new Admin({
          ...options,
          brokers: ['entry:443'],
          transport: (address) => ({
            address,
            unary: (...call) => (address === 'entry:443' ? next().unary(...call) : unreachable()),
            stream: (method) => next().stream(method),
            close: () => undefined,
          }),
        }).cluster.health({ timeoutMs: 5_000 });
      };
      const balanced = await healthThrough(network.addresses);
      expect(balanced.reasons).to.deep.equal([]);
      expect(balanced.notes.join()).to.contain('load balancer at entry:443');
      const { reasons } = await healthThrough(network.addresses.slice(0, 1));
      expect(reasons.map(({ what }) => what)).to.deep.equal(Array(3).fill('unreachable-brokers'));
    }));

  it('has one warning for a dead node, and does not wait for it', () =>
    ClientFixture.run(async (fixture) => {
      const { one } = await prepare(fixture);
      one.end('kill');
      await fixture.pause(5_000);
      const startMs = fixture.nowMs;
      expect(await findings(fixture)).to.match(
        new RegExp(`^unavailable-nodes: node ${one.id} does not respond.*all writes stop$`),
      );
      expect(fixture.nowMs - startMs).to.be.below(1_000);
    }));
});
