// Tidemark's consumer. ../zone-consumer.ts describes the arguments and the output.
import { Consumer, stringDeserializer } from '@tidemark/client';

const [brokers = '', topic = '', rack = ''] = process.argv.slice(2);
const consumer = new Consumer({
  brokers: brokers.split(','),
  valueDeserializer: stringDeserializer,
  config: { 'client.rack': rack, 'auto.offset.reset': 'earliest', 'isolation.level': 'read_committed' },
});
await consumer.assignAll([topic]);
for await (const { value } of consumer.records()) process.stdout.write(`${value}\n`);
