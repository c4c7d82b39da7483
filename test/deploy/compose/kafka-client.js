// A Kafka client (kafkajs) that runs on this machine or in a container: node kafka-client.js BROKER TOPIC
// COUNT NAME
//
// Writes COUNT records to every partition of the topic and reads them as the group NAME. It only knows the
// address BROKER, so it reaches the other brokers through the addresses that the cluster advertises. Prints
// these addresses.
import { Kafka, logLevel } from 'kafkajs';

const [broker, topic, count, name] = process.argv.slice(2);
const kafka = new Kafka({ clientId: name, brokers: [broker], logLevel: logLevel.NOTHING });

const admin = kafka.admin();
await admin.connect();
const { brokers } = await admin.describeCluster();
const { topics } = await admin.fetchTopicMetadata({ topics: [topic] });
await admin.disconnect();

const missing = new Set();
const messages = topics[0].partitions.flatMap(({ partitionId: partition }) =>
  Array.from({ length: Number(count) }, (_, at) => ({ partition, value: `${name} ${partition}:${at}` })),
);
for (const { value } of messages) missing.add(value);
const producer = kafka.producer();
await producer.connect();
await producer.send({ topic, messages });
await producer.disconnect();

// `disconnect` waits until the last fetch has ended.
const consumer = kafka.consumer({ groupId: name, maxWaitTimeInMs: 500 });
await consumer.connect();
await consumer.subscribe({ topic, fromBeginning: true });
await new Promise((resolve, reject) => {
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    // kafkajs restarts the consumer after temporary errors, such as a coordinator that is still loading.
    if (!payload.restart) reject(payload.error);
  });
  const eachMessage = async ({ message }) => {
    missing.delete(message.value.toString());
    if (missing.size === 0) resolve();
  };
  consumer.run({ eachMessage }).catch(reject);
});
await consumer.disconnect();

const addresses = brokers.map(({ host, port }) => `${host}:${port}`);
process.stdout.write(`${addresses.sort().join(',')}\n`);
