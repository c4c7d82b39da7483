// The unary calls that a broker makes for its clients, between production brokers on simulated time.
import { expect } from 'chai';
import { ANONYMOUS_CALLER, type Caller } from '@tidemark/api';
import { clusterService } from '@tidemark/grpc';
import { ClientFixture, failureOf, type SimListener } from '@tidemark/simulation/fixtures';

/** Returns a function that lets the first broker ask the second one for a client. */
async function forwarding(fixture: ClientFixture) {
  const [own, other] = fixture.network.addresses;
  await fixture.main.options.transport!(own!).unary(clusterService.GetMetadata, {});
  const { gateway } = (fixture.hosts[0]!.node!.serving!.clients as SimListener).context;
  return (caller: Caller, name: string) =>
    gateway
      .connect(caller)
      .transport(other!)
      .unary(clusterService.GetMetadata, { topics: [{ name }] });
}

describe('forwarded calls', () => {
  it('have the permissions of their client, and are seen by the checkers', () =>
    ClientFixture.run(async (fixture) => {
      await fixture.admin.topics.create({ name: 'orders', partitions: 1 });
      await fixture.admin.security.createAcls([
        {
          resourceType: 'topic',
          resourceName: 'orders',
          patternType: 'literal',
          principal: 'User:ann',
          host: '*',
          operation: 'describe',
          permission: 'allow',
        },
      ]);
      await fixture.pause(500);
      const ask = await forwarding(fixture);
      const seen: unknown[] = [];
      fixture.network.observers.push({
        arrived: (_broker, path) =>
          path === clusterService.GetMetadata.path ? (response) => seen.push(response) : undefined,
      });
      const responses = await Promise.all(
        ['User:ann', 'User:bob'].map((principal) => ask({ principal, host: 'a', clientId: '' }, 'orders')),
      );
      const errors = responses.map(({ topics }) => topics[0]!.error?.name);
      expect(errors).to.deep.equal([undefined, 'TOPIC_AUTHORIZATION_FAILED']);
      expect(seen).to.have.deep.members(responses);
      await fixture.checkAccountsEnd(['ann', 'bob']);
    }));

  it('fail when their broker is fenced, long before their timeout', () =>
    ClientFixture.run(async (fixture) => {
      const ask = await forwarding(fixture);
      await ask(ANONYMOUS_CALLER, 'orders');
      fixture.hosts[1]!.pause();
      expect(await failureOf(ask(ANONYMOUS_CALLER, 'orders'))).to.contain('the controller has fenced it');
    }));
});
