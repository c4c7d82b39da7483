// Prints the sales that match one of the given patterns. * is one word, and # any number of words.
import { Consumer, jsonDeserializer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';

const bindings = process.argv.slice(2);
if (bindings.length === 0) throw new Error('usage: subscribe.js PATTERN...');

const brokers = (process.env.TIDEMARK_BROKERS ?? '127.0.0.1:9290').split(',');
const admin = new Admin({ brokers });
await admin.topics.createMany([{ name: 'sales' }]); // does not throw if it exists
await admin.close();

const consumer = new Consumer({ brokers, bindings, valueDeserializer: jsonDeserializer });
process.once('SIGINT', () => void consumer.close());

// Without a group, a consumer starts at the end and leaves nothing behind.
const partitions = await consumer.assignAll(['sales']);
await Promise.all(partitions.map((partition) => consumer.position(partition)));
console.log('subscribed');
for await (const record of consumer) console.log(`${record.routingKey}: ${record.value}`);
