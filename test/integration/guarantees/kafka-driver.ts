// kafkajs. It has no share groups, so jobs use the requests of our own tests for Kafka's protocol.
import { randomUUID } from 'node:crypto';
import { Kafka, logLevel, Partitioners, type KafkaMessage, type ProducerConfig } from 'kafkajs';
import { KafkaClient } from '../../../packages/server/kafka/test/kafka-client.ts';
import { eventually } from '../../eventually.ts';
import { kafkaUser } from '../queues/kafka-user.ts';
import type { Defer, Driver } from './driver.ts';

const retry = { initialRetryTime: 50, maxRetryTime: 500, retries: 200 };
const IDEMPOTENT = { idempotent: true, maxInFlightRequests: 1, retry };

export function kafkaDriver(brokers: readonly string[], defer: Defer): Driver {
  const kafka = new Kafka({ brokers: [...brokers], logLevel: logLevel.NOTHING, retry });

  async function openProducer(config: ProducerConfig) {
    const producer = kafka.producer({ ...config, createPartitioner: Partitioners.DefaultPartitioner });
    defer(() => producer.disconnect());
    await producer.connect();
    return producer;
  }

  async function consume(
    topic: string,
    groupId: string,
    autoCommit: boolean,
    handle: (message: KafkaMessage) => unknown,
  ) {
    const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 50, retry });
    defer(() => consumer.disconnect());
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({ autoCommit, eachMessage: ({ message }) => Promise.resolve(void handle(message)) });
    return consumer;
  }

  return {
    async openWriter(topic) {
      const producer = await openProducer(IDEMPOTENT);
      // kafkajs retries each call on its own, so only calls that wait for each other have an order.
      let last: Promise<unknown> = Promise.resolve();
      return (value) => (last = last.then(() => producer.send({ topic, messages: [{ value }] })));
    },
    async tryWrite(topic, value, acks) {
      const producer = await openProducer({ retry: { ...retry, retries: 2 } });
      await producer.send({ topic, acks: acks === 'all' ? -1 : 1, messages: [{ value }] });
    },
    async follow(topic, seen) {
      // A group repeats records after a failure. Another value at the same offset is still reported.
      const known = new Map<string, string>();
      await consume(topic, randomUUID(), true, ({ offset, value }) => {
        if (known.get(offset) !== String(value)) seen.push(String(value));
        known.set(offset, String(value));
      });
    },
    async copyNext(input, outputs) {
      const producer = await openProducer({ ...IDEMPOTENT, transactionalId: input });
      const transaction = await producer.transaction();
      const messages: KafkaMessage[] = [];
      const consumer = await consume(input, input, false, (message) => messages.push(message));
      const { offset, value } = await eventually('a record', () => messages[0]);
      try {
        const partitions = [{ partition: 0, offset: String(Number(offset) + 1) }];
        await transaction.sendOffsets({ consumerGroupId: input, topics: [{ topic: input, partitions }] });
        for (const topic of outputs) await transaction.send({ topic, messages: [{ value }] });
        await transaction.commit();
      } finally {
        if (transaction.isActive()) await transaction.abort();
        await consumer.disconnect();
      }
    },
    jobs: kafkaUser(async () => {
      const client = await KafkaClient.connectToPort(Number(brokers[0]!.split(':')[1]));
      defer(() => client.close());
      return client;
    }),
  };
}
