// Answers requests in the topic `greetings` from clients that use reply topics, such as ReplyingKafkaTemplate
// of Spring for Apache Kafka. Between Node programs, `queue.request` is simpler. Both topics must exist.
//
//   node examples/replies/replier.js [ADDRESS]
import { Buffer } from 'node:buffer';
import { Consumer, Producer, stringDeserializer } from '@tidemark/client';

// This program writes with its own permissions. Without this list, a requester could use them for any topic.
const REPLY_TOPICS = new Set(['greetings-replies']);

const brokers = [process.argv[2] ?? '127.0.0.1:9290'];
const producer = new Producer({ brokers });
const consumer = new Consumer({
  brokers,
  groupId: 'greeters',
  valueDeserializer: stringDeserializer,
  config: { 'auto.offset.reset': 'earliest' },
});

function readHeader(record, name) {
  const value = record.headers.findLast(({ key }) => key === name)?.value;
  return value ? Buffer.from(value) : undefined;
}

async function reply(request, value) {
  const topic = readHeader(request, 'kafka_replyTopic')?.toString();
  if (!REPLY_TOPICS.has(topic)) throw new Error(`${topic} is not an allowed reply topic`);
  await producer.send({
    topic,
    partition: readHeader(request, 'kafka_replyPartition')?.readInt32BE(),
    headers: [{ key: 'kafka_correlationId', value: readHeader(request, 'kafka_correlationId') ?? null }],
    value,
  });
}

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void consumer.close());
try {
  consumer.subscribe(['greetings']);
  for await (const request of consumer) {
    // One bad request must not stop the others. Its requester gets no reply, and times out.
    await reply(request, `hello, ${request.value}`).catch(console.error);
  }
} finally {
  await Promise.all([consumer.close(), producer.close()]);
}
