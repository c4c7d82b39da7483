// `make suite NAME=fuzz`: decodes damaged requests and prints their number. Stops at the first one that is
// not handled as it should be.

import { defineScenario, option, type Verdict } from '@tidemark/harness';
import { SeededPrng } from '../../../state-machines/raft/test/seeded-prng.ts';
import { DamagedRequests } from './damaged-requests.ts';

export const scenario = defineScenario({
  summary: 'Decode damaged Kafka requests',
  options: {
    minutes: option.decimal('duration').default(1),
    seed: option.nonNegative('default: from the clock'),
  },
  run,
});

async function run({
  minutes,
  seed = Date.now() % 2 ** 31,
}: {
  minutes: number;
  seed: number | undefined;
}): Promise<Verdict> {
  const requests = new DamagedRequests(new SeededPrng(seed));
  const endMs = performance.now() + minutes * 60_000;
  process.stdout.write(`seed ${seed}\n`);
  while (performance.now() < endMs) {
    for (let left = 1_000; left > 0; left--) requests.next();
    // Lets a signal end the run.
    await new Promise(setImmediate);
  }
  const { decoded, rejected, slowestMs } = requests;
  const memory = Math.round(process.memoryUsage.rss() / 2 ** 20);
  return {
    passed: true,
    detail: `${decoded + rejected} requests in ${minutes} min: ${decoded} decoded, ${rejected} rejected; the slowest took ${slowestMs.toFixed(1)} ms; ${memory} MiB`,
  };
}
