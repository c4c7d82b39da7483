// Runs all features at once for a long time, with a fault every minute. The run fails if an acknowledged write is lost, an effect is repeated,
// or a figure still grows in the second half.
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import {
  defineScenario,
  drawPlot,
  option,
  print,
  progress,
  type OptionValues,
  type RunContext,
  type Verdict,
} from '@tidemark/harness';
import { findGrowth, type Sample } from './figures.ts';
import { startChurn } from './loads/churn.ts';
import { startCompaction } from './loads/compaction.ts';
import { startJobs } from './loads/jobs.ts';
import { startKafka } from './loads/kafka.ts';
import { startRecords } from './loads/records.ts';
import { startTransactions } from './loads/transactions.ts';
import { injectFaults } from './nemesis.ts';
import { soakPlotScript } from './plot.ts';
import { RunClock } from './run-clock.ts';
import { Sampler, seriesOfNode } from './sampler.ts';
import { RETENTION_MS, startSoakCluster, type SoakCluster } from './soak-cluster.ts';
import { EFFECTS, PARTITIONS, Workload } from './workload.ts';

const SAMPLE_EVERY_MS = 20_000;
/** In a shorter run, the second half begins before the steady state. */
const MIN_MINUTES_FOR_GROWTH = (8 * RETENTION_MS) / 60_000;
const MAX_PRINTED_VIOLATIONS = 20;

const OPTIONS = {
  minutes: option.decimal('duration').default(120),
  seed: option.nonNegative('seed of the random choices').default(1),
  output: option.text('folder', 'for the samples, the plots and the logs').default('dist/soak'),
  plant: option.choice(['loss', 'repeat'], 'a bug of the clients, to test the checks'),
};

export const scenario = defineScenario({
  summary: 'All features with a fault every minute; nothing may be lost, repeated or keep growing',
  options: OPTIONS,
  run,
});

async function run(values: OptionValues<typeof OPTIONS>, context: RunContext): Promise<Verdict> {
  const soak = await startSoakCluster(context);
  const output = resolve(values.output);
  mkdirSync(output, { recursive: true });
  const [writeEvent, writeSample] = [lineWriter(output, 'events.log'), lineWriter(output, 'samples.jsonl')];
  const copyLogs = logCopier(soak, output);
  context.defer(copyLogs);
  const say = (line: string): void => {
    progress(line);
    writeEvent(`${new Date().toISOString()} ${line}`);
  };
  const violations = { count: 0, first: [] as string[] };
  const report = (violation: string): void => {
    if (violations.count++ < MAX_PRINTED_VIOLATIONS) violations.first.push(violation);
    say(`VIOLATION ${violation}`);
  };

  const load = new Workload({ soak, clock: new RunClock(), planted: values.plant, say, report });
  await soak.admin.topics.create({ name: EFFECTS, partitions: PARTITIONS.length });
  load.follow(EFFECTS);
  for (const start of [startRecords, startKafka, startTransactions, startJobs, startCompaction])
    await start(load);
  startChurn(load);

  const samples: Sample[] = [];
  const sampler = new Sampler(load);
  const endMs = performance.now() + values.minutes * 60_000;
  const watch = async (): Promise<void> => {
    do {
      await pause(SAMPLE_EVERY_MS);
      samples.push(await sampler.sample());
      writeSample(JSON.stringify(samples.at(-1)));
      copyLogs();
      load.check();
    } while (performance.now() < endMs);
  };
  const [faultCount] = await Promise.all([injectFaults(load.options, values.seed, endMs), watch()]);
  drawPlot(soakPlotScript(samples, join(output, 'soak.svg')));
  const measured = samples.filter(
    (sample) => sample.values['heap']?.[seriesOfNode(soak.spared)] !== undefined,
  );
  if (measured.length < samples.length / 2)
    report(`no-metrics: the spared node answered ${measured.length} of ${samples.length} scrapes`);
  await load.drain();

  for (const { name, counts } of load.ledgers.values())
    print(
      `${name.padEnd(13)} ${Object.entries(counts)
        .map(([what, count]) => `${count} ${what}`)
        .join(', ')}`,
    );
  for (const violation of violations.first) print(violation);
  const isLongEnough = values.minutes >= MIN_MINUTES_FOR_GROWTH;
  const growth = isLongEnough ? findGrowth(samples, seriesOfNode(soak.spared)) : [];
  for (const line of growth) print(`grows: ${line}`);
  print(`samples, plots and logs: ${output}`);
  const growing = isLongEnough
    ? `${growth.length} figures grow`
    : `growth is judged from ${MIN_MINUTES_FOR_GROWTH} minutes`;
  return {
    passed: violations.count + growth.length === 0,
    detail: `${faultCount} faults, ${violations.count} violations, ${growing}`,
  };
}

/** Empties the file, and returns a function that appends a line. */
function lineWriter(folder: string, name: string): (line: string) => void {
  writeFileSync(join(folder, name), '');
  return (line) => appendFileSync(join(folder, name), `${line}\n`);
}

/** Returns a function that moves the new lines of each node's log to a file. */
function logCopier({ cluster }: SoakCluster, folder: string): () => void {
  const logs = cluster.nodes.map(({ id, server }) => ({
    server,
    write: lineWriter(folder, `node-${id}.log`),
  }));
  return () => {
    for (const { server, write } of logs) for (const line of server.takeLog()) write(JSON.stringify(line));
  };
}
