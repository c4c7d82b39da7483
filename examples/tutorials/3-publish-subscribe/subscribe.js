// Prints everything that is published while it runs.
import { Consumer, jsonDeserializer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';

const brokers = (process.env.TIDEMARK_BROKERS ?? '127.0.0.1:9290').split(',');
const admin = new Admin({ brokers });
await admin.topics.createMany([{ name: 'news' }]); // does not throw if it exists
await admin.close();

const consumer = new Consumer({ brokers, valueDeserializer: jsonDeserializer });
process.once('SIGINT', () => void consumer.close());

// Without a group, a consumer starts at the end and leaves nothing behind.
const partitions = await consumer.assignAll(['news']);
await Promise.all(partitions.map((partition) => consumer.position(partition)));
console.log('subscribed');
for await (const record of consumer) console.log(record.value);
