// A process that sends a small record every 5 ms and consumes it. It responds to each message with the
// latencies since the last one, in ms. Arguments: TOPIC BROKER...
import { Consumer, Producer } from '@tidemark/client';
import { PARTITIONS } from './tiered-cluster.ts';

const [topic = '', ...brokers] = process.argv.slice(2);
const producer = new Producer({ brokers, config: { 'linger.ms': 0 } });
const consumer = new Consumer({ brokers });
const latenciesMs: number[] = [];
let sent = 0;

process.on('message', () => process.send!(latenciesMs.splice(0)));
setInterval(
  () => void producer.send({ topic, partition: sent++ % PARTITIONS.length, value: `${performance.now()}` }),
  5,
);
consumer.assign(PARTITIONS.map((partition) => ({ topic, partition, position: 'end' })));
for await (const batch of consumer.batches()) {
  for (const { valueBytes } of batch)
    latenciesMs.push(performance.now() - Number(Buffer.from(valueBytes!).toString()));
}
