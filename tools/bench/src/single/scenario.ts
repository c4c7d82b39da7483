// Measures the median time from `send` to the acknowledgement, with three brokers, acks=all, linger.ms=0 and
// flush.policy=os.
import type * as client from '@tidemark/client';
import { defineScenario, option, type OptionValues } from '@tidemark/harness';
import { clientOf } from '../client-library.ts';
import { alignedTable, fixed } from '../report.ts';
import { measureInTurn, median, range } from '../rounds.ts';
import { startTidemark } from '../tidemark-system.ts';

const OPTIONS = {
  records: option.positive('records of 100 bytes to measure, after as many to warm up').default(3_000),
  rounds: option.positive('measure each system this many times in turn').default(5),
  before: option.text('dir', 'also measure the build in this checkout, with its own client'),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'The latency of one record at a time',
  options: OPTIONS,
  run,
});

const REPLICAS = [3, 1];
const VALUE = new Uint8Array(100);
const MAX_SECONDS = 120;

interface Result {
  readonly system: string;
  readonly replicas: number;
  readonly p50Ms: number;
}

async function medianMs(producer: client.Producer, topic: string, records: number): Promise<number> {
  const timesMs = [];
  for (let sent = 0; sent < 2 * records; sent++) {
    const startMs = performance.now();
    await producer.send({ topic, value: VALUE });
    timesMs.push(performance.now() - startMs);
  }
  return median(timesMs.slice(records));
}

async function measure(before: string | undefined, records: number): Promise<readonly Result[]> {
  const { Producer } = await clientOf(before);
  const system = await startTidemark({ brokers: 3, maxSeconds: MAX_SECONDS, before });
  const producer = new Producer({ brokers: system.servers!.split(','), config: { 'linger.ms': 0 } });
  try {
    const results = [];
    for (const replicas of REPLICAS) {
      const topic = `single-${replicas}`;
      const load = { acks: 'all', sizeBytes: VALUE.length, records, rate: undefined } as const;
      await system.createTopic(topic, { ...load, partitions: 1, flush: 'os', replicas });
      results.push({ system: system.name, replicas, p50Ms: await medianMs(producer, topic, records) });
    }
    return results;
  } finally {
    await producer.close();
    await system.stop();
  }
}

async function run({ records, rounds, before }: Options): Promise<void> {
  const systems = before === undefined ? ['tidemark'] : ['tidemark', 'before'];
  const results = await measureInTurn(rounds, systems, (name) =>
    measure(name === 'before' ? before : undefined, records),
  );
  const rows = REPLICAS.flatMap((replicas) =>
    systems.map((system) => {
      const timesMs = results
        .filter((result) => result.system === system && result.replicas === replicas)
        .map(({ p50Ms }) => p50Ms);
      return [String(replicas), system, range(timesMs, (ms) => fixed(ms, 2))];
    }),
  );
  process.stdout.write(alignedTable([['REPLICAS', 'SYSTEM', 'P50-MS'], ...rows]));
}
