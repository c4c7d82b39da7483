// The cost of compacting a table in which every key was written twice, by the number of keys.
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Producer } from '@tidemark/client';
import type { ScalingBroker } from './broker.ts';
import type { Series } from './figures.ts';
import { TOPIC } from './load.ts';
import { eachSize, withAdmin, type Progress } from './series.ts';

const MIB = 1024 * 1024;
const KEY_BYTES = 36;
const VALUE_BYTES = 100;
/** Keys are replaced after this many records, so that every segment loses half of its records. */
const KEYS_PER_BLOCK = 1_000;
const POLL_MS = 50;
const TIMEOUT_MS = 600_000;
const SETTINGS = {
  // This is the default of a node with 1 GiB.
  'log.cleaner.dedupe.buffer.size': `${16 * MIB}`,
  'log.cleaner.backoff.ms': `${POLL_MS}`,
};

async function writeTwice({ address }: ScalingBroker, keys: number): Promise<void> {
  const producer = new Producer({ brokers: [address] });
  const value = Buffer.alloc(VALUE_BYTES, 'a row of a table ');
  for (let first = 0; first < keys; first += KEYS_PER_BLOCK) {
    for (let at = 0; at < 2 * KEYS_PER_BLOCK; at++) {
      const key = String(first + (at % KEYS_PER_BLOCK)).padStart(KEY_BYTES, '0');
      if (!producer.sendOneWay({ topic: TOPIC, partition: 0, key, value })) await producer.ready();
    }
  }
  await producer.close();
}

async function measure(keys: number, broker: ScalingBroker): Promise<readonly number[]> {
  const configs = { 'segment.bytes': `${16 * MIB}` };
  await withAdmin(broker, (admin) => admin.topics.create({ name: TOPIC, partitions: 1, configs }));
  await writeTwice(broker, keys);
  // The restart makes all closed segments cleanable, and frees the memory of the writes.
  await broker.restart('SIGTERM');
  const before = ioMebibytes(broker);
  let peakRss = broker.usage().rssMebibytes;
  let cpuSeconds = 0;
  const startMs = performance.now();
  await withAdmin(broker, (admin) =>
    admin.configs.alter({
      resource: { type: 'topic', name: TOPIC },
      changes: { 'cleanup.policy': 'compact' },
    }),
  );
  while (!isCleaned(broker)) {
    if (performance.now() - startMs > TIMEOUT_MS)
      throw new Error(`Compaction took more than ${TIMEOUT_MS} ms.`);
    await sleep(POLL_MS);
    const usage = broker.usage();
    cpuSeconds += usage.cpuSeconds;
    peakRss = Math.max(peakRss, usage.rssMebibytes);
  }
  const { read, written } = ioMebibytes(broker);
  return [
    (performance.now() - startMs) / 1_000,
    cpuSeconds,
    read - before.read,
    written - before.written,
    peakRss,
  ];
}

/** Whether the first dirty offset of the partition has left 0. */
function isCleaned({ dataDirectory }: ScalingBroker): boolean {
  const path = `${dataDirectory}/cleaner-offset-checkpoint`;
  return existsSync(path) && new RegExp(`^${TOPIC} 0 [1-9]`, 'm').test(readFileSync(path, 'utf8'));
}

/** The figures include reads from the page cache. They are 0 on other systems than Linux. */
function ioMebibytes({ pid }: ScalingBroker): { readonly read: number; readonly written: number } {
  const text = process.platform === 'linux' ? readFileSync(`/proc/${pid}/io`, 'utf8') : '';
  const field = (pattern: RegExp): number => Number(pattern.exec(text)?.[1] ?? 0) / MIB;
  return { read: field(/rchar: (\d+)/), written: field(/wchar: (\d+)/) };
}

export async function compactionSeries(isSmall: boolean, progress: Progress): Promise<Series> {
  return {
    name: `Compaction: each key written twice with ${VALUE_BYTES} bytes`,
    size: 'KEYS',
    columns: ['SECONDS', 'CPU-SECONDS', 'READ-MB', 'WRITTEN-MB', 'PEAK-RSS-MB'],
    plotted: [1, 2, 3, 4],
    lines: await eachSize(
      [400_000, 4_000_000],
      isSmall,
      (size) => progress(`${size} keys`),
      measure,
      SETTINGS,
    ),
  };
}
