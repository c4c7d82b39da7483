// Runs all features at once for a long time, with a fault about every minute. The run fails if an
// acknowledged write is lost, an effect is repeated, or a figure keeps growing.
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import {
  defineScenario,
  option,
  print,
  progress,
  type OptionValues,
  type RunContext,
  type Verdict,
} from '@tidemark/harness';
import { COLLECTED_PART, ROUND_MINUTES } from './growth.ts';
import { judgeSamples, SAMPLES_FILE } from './judge-scenario.ts';
import { startChurn } from './loads/churn.ts';
import { startCompaction } from './loads/compaction.ts';
import { startGrpcJobs } from './loads/grpc/jobs.ts';
import { startGrpcRecords } from './loads/grpc/records.ts';
import { startJobs } from './loads/jobs.ts';
import { startKafka } from './loads/kafka.ts';
import { startRecords } from './loads/records.ts';
import { startTransactions } from './loads/transactions.ts';
import { injectFaults } from './nemesis.ts';
import { RunClock } from './run-clock.ts';
import { Sampler } from './sampler.ts';
import { startSoakCluster, type SoakCluster } from './soak-cluster.ts';
import { EFFECTS, PARTITIONS, Workload } from './workload.ts';

/**
 * Segments roll once a minute. With an interval that divides a minute, the samples would
 * hit the same few points of that cycle for a long time, and their median would drift with the phase.
 */
const SAMPLE_EVERY_MS = 16_000;
const MAX_PRINTED_VIOLATIONS = 20;

const OPTIONS = {
  minutes: option.decimal('duration').default(120),
  roundMinutes: option.decimal('the time after which the faults repeat').default(ROUND_MINUTES),
  faults: option.text('name', 'inject only these faults, in this order').list(),
  seed: option.nonNegative('seed of the random choices').default(1),
  output: option.text('folder', 'for the samples, the plots and the logs').default('dist/soak'),
  plant: option.choice(['loss', 'repeat'], 'a bug of the clients, to test the checks'),
};

export const scenario = defineScenario({
  summary: 'All features under all faults for two hours; nothing may be lost, repeated or keep growing',
  options: OPTIONS,
  run,
});

async function run(values: OptionValues<typeof OPTIONS>, context: RunContext): Promise<Verdict> {
  const soak = await startSoakCluster(context);
  const output = resolve(values.output);
  mkdirSync(output, { recursive: true });
  const [writeEvent, writeSample] = [lineWriter(output, 'events.log'), lineWriter(output, SAMPLES_FILE)];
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
  for (const start of [
    startRecords,
    startKafka,
    startTransactions,
    startJobs,
    startCompaction,
    startGrpcRecords,
    startGrpcJobs,
  ])
    await start(load);
  startChurn(load);

  const sampler = new Sampler(load);
  const endMs = performance.now() + values.minutes * 60_000;
  const watch = async (): Promise<void> => {
    do {
      await pause(SAMPLE_EVERY_MS);
      const roundsLeft = (endMs - performance.now()) / (values.roundMinutes * 60_000);
      if (roundsLeft > 0 && roundsLeft % 1 < COLLECTED_PART) await sampler.collectOn(soak.spared);
      writeSample(JSON.stringify(await sampler.sample()));
      copyLogs();
      load.check();
    } while (performance.now() < endMs);
  };
  const [faultCount] = await Promise.all([injectFaults(load.options, values, endMs), watch()]);
  await load.drain();

  for (const { name, counts } of load.ledgers.values())
    print(
      `${name.padEnd(13)} ${Object.entries(counts)
        .map(([what, count]) => `${count} ${what}`)
        .join(', ')}`,
    );
  for (const violation of violations.first) print(violation);
  const growth = judgeSamples(output);
  print(`samples, plots and logs: ${output}`);
  // The ledger `tiered` follows the same writes as the ledger `records`.
  const writes = [...load.ledgers.values()].reduce(
    (sum, { name, counts }) => sum + (name === 'tiered' ? 0 : counts.acknowledged),
    0,
  );
  return {
    passed: violations.count === 0 && growth.passed,
    detail: `${faultCount} faults, ${writes} acknowledged writes, ${violations.count} violations, ${growth.detail}`,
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
