// Records in a tiered topic. One consumer reads them at once. Another one reads them again when the disks no
// longer have them.
import { Consumer, Producer } from '@tidemark/client';
import { TIERED } from '../soak-cluster.ts';
import { effectIn, PARTITIONS, type Workload } from '../workload.ts';

const TOPIC = 'soak-records';
const BATCH = 10;
const PADDING = 'x'.repeat(500);
/** Longer than a segment stays on the disks. */
const OLD_MS = 100_000;

export async function startRecords(load: Workload): Promise<void> {
  const { soak, planted } = load.options;
  await soak.admin.topics.create({ name: TOPIC, partitions: PARTITIONS.length, configs: TIERED });
  const [live, old] = [load.ledger('records'), load.ledger('tiered')];
  const producer = new Producer(load.client);
  const send = async (number: number): Promise<void> => {
    if (planted === 'loss' && number === 100) return;
    const value = JSON.stringify({ ledger: live.name, number, padding: PADDING });
    await producer.send({ topic: TOPIC, partition: Math.floor(number / BATCH) % PARTITIONS.length, value });
  };
  // Both ledgers give each record the same number.
  load.every(500, () => Promise.all(Array.from({ length: BATCH }, () => old.write(() => live.write(send)))));
  load.follow(TOPIC);

  const positions = PARTITIONS.map(() => 0);
  load.forever(20_000, async () => {
    const untilMs = Date.now() - OLD_MS;
    const consumer = new Consumer({
      ...load.client,
      config: { ...load.client.config, 'auto.offset.reset': 'earliest' },
    });
    try {
      consumer.assign(positions.map((position, partition) => ({ topic: TOPIC, partition, position })));
      for (let records; (records = await consumer.poll({ timeoutMs: 3_000 })).length > 0;) {
        for (const record of records) {
          const { partition, offset, timestampMs } = record;
          if (timestampMs > untilMs) consumer.pause([{ topic: TOPIC, partition }]);
          else {
            old.see(effectIn(record).number);
            positions[partition] = offset + 1;
          }
        }
      }
    } finally {
      await consumer.close();
    }
  });
}
