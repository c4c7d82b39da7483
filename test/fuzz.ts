// `make suite NAME=fuzz`: decodes damaged Kafka requests, and sends random requests to the HTTP API. Stops at
// the first one that is not handled as it should be.

import { defineScenario, option, type OptionValues, type Verdict } from '@tidemark/harness';
import { fuzzHttp, type StatusCounts } from '../packages/server/broker/test/http-fuzz/http-fuzzer.ts';
import { DamagedRequests } from '../packages/server/kafka/test/damaged-requests.ts';
import { SeededPrng } from '../packages/state-machines/raft/test/seeded-prng.ts';

/** Each broker gets this many requests and the next seed, so that a failure is quick to repeat. */
const HTTP_REQUESTS = 2_000;
const PROTOCOLS = ['kafka', 'http'] as const;

const OPTIONS = {
  protocols: option.choice(PROTOCOLS, 'protocols').list().default(PROTOCOLS),
  minutes: option.decimal('duration for each protocol').default(1),
  seed: option.nonNegative('default: from the clock'),
};

export const scenario = defineScenario({
  summary: 'Decode damaged Kafka requests, and send random requests to the HTTP API',
  options: OPTIONS,
  run,
});

async function run({
  protocols,
  minutes,
  seed = Date.now() % 2 ** 31,
}: OptionValues<typeof OPTIONS>): Promise<Verdict> {
  process.stdout.write(`seed ${seed}\n`);
  const details: string[] = [];
  for (const protocol of protocols)
    details.push(
      await (protocol === 'kafka' ? runKafka : runHttp)(seed, performance.now() + minutes * 60_000),
    );
  const memory = Math.round(process.memoryUsage.rss() / 2 ** 20);
  return { passed: true, detail: `${details.join('; ')}; ${minutes} min each; ${memory} MiB` };
}

async function runKafka(seed: number, endMs: number): Promise<string> {
  const requests = new DamagedRequests(new SeededPrng(seed));
  while (performance.now() < endMs) {
    for (let left = 1_000; left > 0; left--) requests.next();
    // Lets a signal end the run.
    await new Promise(setImmediate);
  }
  const { decoded, rejected, slowestMs } = requests;
  return `${decoded + rejected} Kafka requests: ${decoded} decoded, ${rejected} rejected, the slowest in ${slowestMs.toFixed(1)} ms`;
}

async function runHttp(seed: number, endMs: number): Promise<string> {
  const total: StatusCounts = {};
  let runs = 0;
  while (performance.now() < endMs) {
    const counts = await fuzzHttp(seed + runs++, HTTP_REQUESTS);
    for (const [status, count] of Object.entries(counts)) total[status] = (total[status] ?? 0) + count;
  }
  const statuses = Object.entries(total).map(([status, count]) => `${count} × ${status}`);
  return `${runs * HTTP_REQUESTS} HTTP requests: ${statuses.join(', ')}`;
}
