// A producer and a group consumer, on this machine or in a pod: node client-process.js OPTIONS-AS-JSON
//
// For each line on stdin, it compares the whole topic with all receipts so far, and prints the figures since
// the previous line as JSON. Its other lines say what it has waited for in vain.
import { createInterface } from 'node:readline';
import { Consumer, stringDeserializer } from '@tidemark/client';
import { Load, readAll } from '../compose/load.js';
import { until } from '../compose/steps.js';

const { brokers, config, topic, partitions, perSecond } = JSON.parse(process.argv[2]);

const consumed = new Set();
const consumerErrors = [];
let longestDelayMs = 0;
const consumer = new Consumer({
  brokers,
  groupId: topic,
  config: { ...config, 'auto.offset.reset': 'earliest' },
  valueDeserializer: stringDeserializer,
  onError: (error) => consumerErrors.push(error),
});
const eachMessage = ({ value, timestampMs }) => {
  if (!consumed.has(value)) longestDelayMs = Math.max(longestDelayMs, Date.now() - timestampMs);
  consumed.add(value);
};
consumer.subscribe([topic]);
consumer.run({ eachMessage }).catch((error) => consumerErrors.push(error));
// The first join of a group is delayed on purpose, which is not a pause.
await until('the assignment', AbortSignal.timeout(60_000), () => consumer.assignment.length > 0);
const load = new Load(brokers, topic, perSecond, config);

process.stdout.write('started\n');

let reported = 0;
for await (const _ of createInterface({ input: process.stdin })) {
  const sent = Array.from({ length: load.sent }, (_value, index) => `record ${index}`);
  const requireDelivery = () => {
    const [unacknowledged, unconsumed] = [load.acknowledged, consumed].map(
      (done) => sent.filter((value) => !done.has(value)).length,
    );
    if (unacknowledged + unconsumed === 0) return true;
    throw new Error(`${unacknowledged} records are not acknowledged, and ${unconsumed} are not consumed`);
  };
  await until('delivery', AbortSignal.timeout(60_000), requireDelivery).catch((error) =>
    consumerErrors.push(error),
  );
  const receipts = [...load.acknowledged];
  const stored = await readAll(brokers, topic, partitions, config);
  const figures = {
    acknowledged: receipts.length - reported,
    lost: receipts.filter(([value, place]) => stored.get(place) !== value).length,
    duplicated: stored.size - new Set(stored.values()).size,
    errors: [...load.errors.splice(0), ...consumerErrors.splice(0)].map(String),
    pauseMs: Math.max(load.slowestMs, longestDelayMs),
  };
  process.stdout.write(`${JSON.stringify(figures)}\n`);
  reported = receipts.length;
  load.slowestMs = longestDelayMs = 0;
}
await Promise.all([load.stop(), consumer.close()]);
