// Tidemark in the routing benchmark: a topic with one partition, and a share group with a binding for each queue.
import { Admin, Producer, QueueConsumer } from '@tidemark/client';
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
  await admin.createTopic({ name: EXCHANGE, partitions: 1 });
  for (const name of queues) {
    const changes = { 'share.partition.max.record.locks': String(prefetch) };
    const [altered] = await admin.alterConfigs([{ resource: { type: 'group', name }, changes }]);
    if (altered?.error !== undefined) throw altered.error;
    await admin.bindings.add(name, EXCHANGE, PATTERN);
  }
  const config = { 'max.poll.records': prefetch };
  const consumers = queues.map(
    (groupId) => new QueueConsumer({ brokers, groupId, topics: [EXCHANGE], config }),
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
