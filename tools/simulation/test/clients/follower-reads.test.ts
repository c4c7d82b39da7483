// A consumer with `client.rack` in the rack of a follower.
import { expect } from 'chai';
import { Consumer, Producer, type ConsumerOptions } from '@tidemark/client';
import type { PartitionIndex } from '@tidemark/core';
import { rackOfNode } from '../../src/cluster/nodes/racks.ts';
import { ClientFixture } from './client-fixture.ts';

const topic = 'orders';

async function setUp(fixture: ClientFixture) {
  const { admin, hosts, main, network } = fixture;
  await admin.createTopic({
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
  return {
    fixture,
    send,
    leader,
    follower,
    replicaOn,
    cutFrom: (at: number) => network.cut('reader', network.addresses[at]!),
    receive: (keys: string) => fixture.until(() => seen.join('') === keys),
    start: (options: Partial<ConsumerOptions> = {}) => {
      const config = {
        'client.rack': rackOfNode(hosts[follower]!.id),
        'auto.offset.reset': 'earliest',
      } as const;
      const consumer = new Consumer({ ...fixture.process('reader').options, config, ...options });
      if (options.groupId === undefined) consumer.assign([{ topic, partition: 0, position: 0 }]);
      else consumer.subscribe([topic]);
      void consumer.run({ eachMessage: ({ routingKey }) => void seen.push(`${routingKey}`) });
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
      await fixture.admin.bindings.add('g', topic, ['c']);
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
});
