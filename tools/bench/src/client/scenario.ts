// Measures a server or cluster with `tidemark bench`. With the defaults it takes a few minutes on a small
// machine.
import { availableParallelism, cpus, totalmem } from 'node:os';
import { defineScenario, progress, type Verdict } from '@tidemark/harness';
import { type CellResult } from '../cell.ts';
import { measure } from './comparison.ts';
import { CLIENT_OPTIONS, matrixOf, type BenchOptions } from './options.ts';
import { renderReport } from '../report.ts';
import { renderRounds } from '../rounds.ts';
import { startTidemark, type TidemarkSystem } from '../tidemark-system.ts';

export const scenario = defineScenario({
  summary: "Throughput and latency with Tidemark's own client, over gRPC",
  options: CLIENT_OPTIONS,
  run,
});

function systemsOf(options: BenchOptions): readonly (() => Promise<TidemarkSystem>)[] {
  const { before, brokers, maxSeconds } = options;
  const checkouts = before === undefined ? [undefined] : [undefined, before];
  return checkouts.map((checkout) => () => startTidemark({ brokers, maxSeconds, before: checkout }));
}

async function run(options: BenchOptions): Promise<Verdict | undefined> {
  const matrix = matrixOf(options);
  const { idle, rounds } = options;
  const systems = systemsOf(options);
  const measured: (readonly CellResult[])[][] = systems.map(() => []);
  for (let round = 0; round < rounds; round++) {
    if (rounds > 1) progress(`round ${round + 1} of ${rounds}`);
    const order = systems.map((start, at) => ({ start, at }));
    if (round % 2 === 1) order.reverse();
    for (const { start, at } of order) {
      measured[at]!.push(await measure(start, matrix, idle));
    }
  }
  const results = matrix.flatMap((_, cell) => measured.flatMap((of) => of.map((round) => round[cell]!)));
  if (options.output === 'json') {
    const machine = {
      processors: availableParallelism(),
      model: cpus()[0]?.model ?? 'unknown',
      memoryBytes: totalmem(),
      node: process.version,
      platform: process.platform,
    };
    process.stdout.write(`${JSON.stringify({ machine, results }, null, 2)}\n`);
  } else {
    process.stdout.write(rounds > 1 ? renderRounds(results) : renderReport(results));
  }
  const failed = results.filter(({ problem }) => problem !== undefined).length;
  return failed === 0 ? undefined : { passed: false, detail: `${failed} measurements are incomplete` };
}
