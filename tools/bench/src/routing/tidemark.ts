// Tidemark in the routing benchmark: a topic with one partition, and a share group with a binding for each
// queue.
import { Producer, ShareConsumer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { startSingleBroker } from '../tidemark-system.ts';
import { EXCHANGE, PATTERN, type RoutingSystem, type Topology } from './load.ts';

export async function startTidemarkRouting({
  queues,
  prefetch,
  onDelivery,
}: Topology): Promise<RoutingSystem> {
  const cluster = await startSingleBroker({ 'flush.policy': 'ack' });
  const { pid, address } = cluster.node(1);
  const brokers = [address];
  const admin = new Admin({ brokers });
  await admin.topics.create({ name: EXCHANGE, partitions: 1 });
  for (const name of queues) {
    const changes = { 'share.partition.max.record.locks': String(prefetch) };
    await admin.configs.alter({ resource: { type: 'group', name }, changes });
    await admin.groups.bind(name, EXCHANGE, PATTERN);
  }
  const config = { 'max.poll.records': prefetch };
  const consumers = queues.map(
    (groupId) => new ShareConsumer({ brokers, groupId, topics: [EXCHANGE], config }),
  );
  const runs = consumers.map((consumer, queue) =>
    consumer.run(() => onDelivery(queue), { concurrency: prefetch }),
  );
  const producer = new Producer({ brokers });
  return {
    pid,
    publish: (routingKey, value) => producer.send({ topic: EXCHANGE, routingKey, value }),
    stop: async () => {
      await Promise.all([admin, producer, ...consumers].map((client) => client.close()));
      await Promise.all(runs);
      await cluster.dispose();
    },
  };
}
