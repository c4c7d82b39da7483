// Runs the series of this folder. All of them take about ten minutes, 11 GB of disk space and 5,000 file
// descriptors.
import {
  defineScenario,
  drawPlot,
  option,
  progress,
  type OptionValues,
  type Verdict,
} from '@tidemark/harness';
import { compactionSeries } from './compaction-series.ts';
import { coordinatorSeries } from './coordinator-series.ts';
import { plotScript, renderSeries, type Series } from './figures.ts';
import { connectionSeries, consumerSeries, logSeries, partitionSeries } from './series.ts';
import { streamSeries, watchSeries, wideStreamSeries } from './stream-series.ts';

const known = {
  partitions: partitionSeries,
  consumers: consumerSeries,
  log: logSeries,
  compaction: compactionSeries,
  coordinator: coordinatorSeries,
  connections: connectionSeries,
  streams: streamSeries,
  'wide-streams': wideStreamSeries,
  watches: watchSeries,
} as const;
const NAMES = Object.keys(known) as (keyof typeof known)[];

const OPTIONS = {
  only: option.choice(NAMES, 'series to measure').list().default(NAMES),
  small: option.flag('leave out the largest size of each series'),
  plot: option.text('file', 'also draw an SVG file; needs gnuplot'),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'How the cost of one broker grows (needs 11 GB of disk and 5,000 file descriptors)',
  options: OPTIONS,
  run,
});

async function run({ only, small, plot }: Options): Promise<Verdict | undefined> {
  const all: Series[] = [];
  for (const name of only) {
    const series = await known[name](small, progress);
    process.stdout.write(`${series.name}\n\n${renderSeries(series)}\n`);
    all.push(series);
  }
  return plot === undefined || drawPlot(plotScript(all, plot)) ? undefined : { passed: false };
}
