#!/usr/bin/env node
// `make bench-scaling`: shows how the cost of one broker grows with partitions, consumers, the size of its log, and connections. Progress goes
// to stderr, the tables to stdout.
import { parseArgs } from 'node:util';
import { runCommand } from '../command.ts';
import { drawPlot } from '../gnuplot.ts';
import { plotScript, renderSeries, type Series } from './figures.ts';
import { connectionSeries, consumerSeries, logSeries, partitionSeries } from './series.ts';

const known = {
  partitions: partitionSeries,
  consumers: consumerSeries,
  log: logSeries,
  connections: connectionSeries,
} as const;
type Name = keyof typeof known;

const USAGE = `usage: node tools/bench/dist/scaling/main.js [options]

Measures how the cost of one broker grows. Takes about ten minutes, 11 GB of disk space and 5,000 file descriptors.

  --only NAME,...   of ${Object.keys(known).join(', ')} (default: all)
  --small           leave out the largest size of each, for a quick test
  --plot FILE       also draw an SVG file; needs gnuplot
`;

function parse(): {
  readonly names: readonly Name[];
  readonly isSmall: boolean;
  readonly plot: string | undefined;
} {
  const { values } = parseArgs({
    options: {
      only: { type: 'string', default: Object.keys(known).join(',') },
      small: { type: 'boolean', default: false },
      plot: { type: 'string' },
    },
  });
  const names = values.only.split(',').map((name) => {
    if (!Object.hasOwn(known, name))
      throw new Error(`--only: "${name}" is not one of ${Object.keys(known).join(', ')}`);
    return name as Name;
  });
  return { names, isSmall: values.small, plot: values.plot };
}

async function main({ names, isSmall, plot }: ReturnType<typeof parse>): Promise<void> {
  const all: Series[] = [];
  for (const name of names) {
    const series = await known[name](isSmall, (text) => void process.stderr.write(`${text}\n`));
    process.stdout.write(`${series.name}\n\n${renderSeries(series)}\n`);
    all.push(series);
  }
  if (plot !== undefined && !drawPlot(plotScript(all, plot))) process.exitCode = 1;
}

await runCommand(USAGE, parse, main);
