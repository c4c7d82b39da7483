// A consumer with `client.rack` in the rack of a follower.
import { expect } from 'chai';
import { Consumer, Producer, type ConsumerOptions } from '@tidemark/client';
import type { PartitionIndex } from '@tidemark/core';
import { ClientFixture, rackOfNode } from '@tidemark/simulation/fixtures';

const topic = 'orders';

async function setUp(fixture: ClientFixture) {
  const { admin, hosts, main, network } = fixture;
  await admin.topics.create({
    name: topic,
    partitions: 1,
    replicationFactor: 3,
    configs: { 'min.insync.replicas': '1' },
  });
  const producer = new Producer(main.options);
  const send = (routingKey: string) => producer.send({ topic, routingKey, value: '1' });
  await send('a');
  const replicaOn = (at: number) => hosts[at]!.node!.replicas!.partition(topic, 0 as PartitionIndex)!;
  const leader = hosts.findIndex((_, at) => replicaOn(at).isLeader);
  const follower = (leader + 1) % hosts.length;
  const seen: string[] = [];
  const errors: string[] = [];
  return {
    seen,
    errors,
    fixture,
    send,
    leader,
    follower,
    replicaOn,
    cutFrom: (at: number) => network.cut('reader', network.addresses[at]!),
    receive: (keys: string) => fixture.until(() => seen.join('') === keys),
    start: (options: Partial<ConsumerOptions> = {}, position = 0) => {
      const config = {
        'client.rack': rackOfNode(hosts[follower]!.id),
        'auto.offset.reset': 'earliest',
      } as const;
      const onError = (error: unknown) => void errors.push(String(error));
      const consumer = new Consumer({ ...fixture.process('reader').options, config, onError, ...options });
      if (options.groupId === undefined) consumer.assign([{ topic, partition: 0, position }]);
      else consumer.subscribe([topic]);
      void consumer.run({ eachMessage: ({ routingKey }) => void seen.push(`${routingKey}`) }).catch(onError);
    },
  };
}

const scenario = (body: (scene: Awaited<ReturnType<typeof setUp>>) => Promise<void>) => (): Promise<void> =>
  ClientFixture.run(async (fixture) => body(await setUp(fixture)), { hasRacks: true });

describe('a consumer with client.rack', () => {
  it(
    'reads from the follower, also with bindings of its own',
    scenario(async ({ start, send, receive, cutFrom, leader }) => {
      start({ bindings: ['a', 'c'] });
      await receive('a');
      cutFrom(leader);
      await Promise.all(['b', 'c'].map(send));
      await receive('ac');
    }),
  );

  it(
    'reads from the leader if it cannot reach the follower',
    scenario(async ({ start, send, receive, cutFrom, follower }) => {
      start();
      await receive('a');
      cutFrom(follower);
      for (const key of 'bcd') await send(key);
      await receive('abcd');
    }),
  );

  it(
    'moves to the leader when its group is bound',
    scenario(async ({ fixture, start, send, receive, replicaOn, follower }) => {
      start({ groupId: 'g' });
      await receive('a');
      await fixture.admin.groups.bind('g', topic, ['c']);
      replicaOn(follower).log.read = () => expect.fail('the follower was read');
      await Promise.all(['b', 'c'].map(send));
      await receive('ac');
    }),
  );

  it(
    'reads what the followers have while there is no leader, and the rest afterwards',
    scenario(async ({ fixture, start, send, receive, replicaOn, leader, follower }) => {
      const host = fixture.hosts[leader]!;
      await fixture.pause(200);
      fixture.stopReplicationFrom(host);
      await send('b');
      host.end('kill');
      await fixture.until(() => !replicaOn(follower).hasLeader);
      start();
      await receive('a');
      host.start();
      await receive('ab');
    }),
  );

  it(
    'gets no deleted records from a replica that has missed the deletion',
    scenario(async ({ fixture, start, send, seen, receive, replicaOn, leader, follower }) => {
      const host = fixture.hosts[leader]!;
      await send('b');
      await fixture.pause(200);
      fixture.stopReplicationFrom(host);
      await send('c');
      await fixture.admin.topics.deleteRecords([{ topic, partition: 0, beforeOffset: 1 }]);
      host.end('kill');
      await fixture.until(() => !replicaOn(follower).hasLeader);
      start();
      await fixture.pause(1_000);
      expect(seen).to.deep.equal([]);
      start({}, 1);
      await receive('b');
    }),
  );

  it(
    'gets no more records from the follower when its permission is revoked',
    scenario(async ({ fixture, start, send, seen, errors, receive }) => {
      const acl = {
        resourceType: 'topic',
        resourceName: topic,
        patternType: 'literal',
        principal: 'User:*',
        host: '*',
        permission: 'allow',
      } as const;
      await fixture.admin.security.createAcls([
        { ...acl, operation: 'write' },
        { ...acl, operation: 'read' },
      ]);
      start();
      await receive('a');
      await fixture.admin.security.deleteAcls({ ...acl, operation: 'read' });
      await fixture.pause(100);
      await send('b');
      await fixture.until(() => errors.join().includes('TOPIC_AUTHORIZATION_FAILED'));
      expect(seen).to.deep.equal(['a']);
    }),
  );

  it(
    'is throttled by the follower @extended',
    scenario(async ({ fixture, start, send, seen, receive }) => {
      await fixture.admin.security.alterQuotas({ user: 'ANONYMOUS' }, { consumer_byte_rate: 50 });
      start();
      await receive('a');
      const startedMs = fixture.nowMs;
      for (let count = 2; count <= 4; count++) {
        await send('b'.repeat(200));
        await fixture.until(() => seen.length === count);
      }
      expect(fixture.nowMs - startedMs).to.be.above(1_000);
    }),
  );

  it(
    'reads a recreated topic from its beginning',
    scenario(async ({ fixture, start, receive }) => {
      start();
      await receive('a');
      await fixture.admin.topics.deleteMany([topic]);
      await fixture.admin.topics.create({ name: topic, partitions: 1, replicationFactor: 3 });
      const producer = new Producer(fixture.main.options);
      for (const routingKey of 'bc') await producer.send({ topic, routingKey, value: '1' });
      await receive('abc');
    }),
  );
});
