// kafkajs, with the settings of a team that cares about speed. The producer is idempotent like Tidemark's.
import { randomUUID } from 'node:crypto';
import { connect } from 'node:net';
import kafkajs from 'kafkajs';
import { type StreamClient, type Target } from './stream-client.ts';

export function kafkaJsClient(target: Target): StreamClient {
  const { addresses, topic, partitions, acks } = target;
  const kafka = new kafkajs.Kafka({
    brokers: [...addresses],
    logLevel: kafkajs.logLevel.NOTHING,
    // The default sockets use Nagle's algorithm, which delays small requests.
    socketFactory: ({ host, port, onConnect }) => connect({ host, port, noDelay: true }, onConnect),
  });
  return {
    target,
    // kafkajs never merges calls, and Kafka handles one request of a connection at a time.
    maxPendingSends: 2,
    openWriter: async () => {
      const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
      const producer = kafka.producer({ idempotent: acks === 'all', createPartitioner });
      await producer.connect();
      return {
        send: (records) =>
          producer.sendBatch({
            acks: acks === 'all' ? -1 : 1,
            topicMessages: [{ topic, messages: [...records] }],
          }),
        close: () => producer.disconnect(),
      };
    },
    countRecords: async () => {
      const admin = kafka.admin();
      await admin.connect();
      const ends = await admin.fetchTopicOffsets(topic);
      await admin.disconnect();
      return ends.reduce((sum, { high }) => sum + Number(high), 0);
    },
    openReader: async (onValue) => {
      // kafkajs cannot read without a group. Closing waits for the last fetch.
      const consumer = kafka.consumer({ groupId: randomUUID(), maxWaitTimeInMs: 100 });
      await consumer.connect();
      await consumer.subscribe({ topic, fromBeginning: true });
      await consumer.run({
        // Otherwise kafkajs waits for a commit after every batch.
        autoCommit: false,
        partitionsConsumedConcurrently: partitions,
        eachBatch: ({ batch }) => {
          for (const { value } of batch.messages) onValue(value!);
          return Promise.resolve();
        },
      });
      return { close: () => consumer.disconnect() };
    },
  };
}
