// kafkajs's consumer, which needs a group. ../zone-consumer.ts describes the arguments and the output.
import { Kafka, logLevel } from 'kafkajs';

const [brokers = '', topic = '', rackId = ''] = process.argv.slice(2);
const retry = { maxRetryTime: 1000, retries: 100 };
const kafka = new Kafka({ brokers: brokers.split(','), logLevel: logLevel.NOTHING, retry });
const consumer = kafka.consumer({
  groupId: `${topic}-${rackId}`,
  rackId,
  sessionTimeout: 10_000,
  // See docs/operations/follower-reads.md.
  metadataMaxAge: 10_000,
  maxWaitTimeInMs: 100,
});
// Like the other consumers, it keeps its own positions. Otherwise it would repeat records whenever a commit
// fails because the coordinator moves.
const positions = new Map<number, string>();
consumer.on(consumer.events.GROUP_JOIN, () => {
  for (const [partition, offset] of positions) consumer.seek({ topic, partition, offset });
});
await consumer.connect();
await consumer.subscribe({ topic, fromBeginning: true });
await consumer.run({
  autoCommit: false,
  eachMessage: ({ partition, message }) => {
    positions.set(partition, `${Number(message.offset) + 1}`);
    process.stdout.write(`${String(message.value)}\n`);
    return Promise.resolve();
  },
});
