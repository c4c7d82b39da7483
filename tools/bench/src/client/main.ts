#!/usr/bin/env node
// `make bench-client`: measures Tidemark with its own client. Progress goes to stderr, the result to stdout.
import { runCommand } from '../command.ts';
import { availableParallelism, cpus, totalmem } from 'node:os';
import { cells, type CellResult } from '../cell.ts';
import { measure } from './comparison.ts';
import { parseOptions, USAGE, type BenchOptions } from './options.ts';
import { renderReport } from '../report.ts';
import { renderRounds } from '../rounds.ts';
import { startTidemark, type TidemarkSystem } from '../tidemark-system.ts';

function systemsOf(options: BenchOptions): readonly (() => Promise<TidemarkSystem>)[] {
  const { before, brokers, maxSeconds } = options;
  const checkouts = before === undefined ? [undefined] : [undefined, before];
  return checkouts.map((checkout) => () => startTidemark({ brokers, maxSeconds, before: checkout }));
}

async function main(options: BenchOptions): Promise<void> {
  const matrix = cells(options);
  const progress = (text: string): void => void process.stderr.write(`${text}\n`);
  const { idleSeconds, rounds } = options;
  const systems = systemsOf(options);
  const measured: (readonly CellResult[])[][] = systems.map(() => []);
  for (let round = 0; round < rounds; round++) {
    if (rounds > 1) progress(`round ${round + 1} of ${rounds}`);
    const order = systems.map((start, at) => ({ start, at }));
    if (round % 2 === 1) order.reverse();
    for (const { start, at } of order) {
      measured[at]!.push(await measure(start, matrix, idleSeconds, progress));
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
  if (results.some(({ problem }) => problem !== undefined)) process.exitCode = 1;
}

await runCommand(USAGE, () => parseOptions(process.argv.slice(2)), main);
