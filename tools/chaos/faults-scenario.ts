// Runs a cluster of real processes with random faults, and reports the pauses and the anomalies that clients
// saw.
import { spawnSync } from 'node:child_process';
import {
  defineScenario,
  option,
  type OptionValues,
  print,
  progress,
  type RunContext,
  S3Server,
  type Verdict,
} from '@tidemark/harness';
import type { HistoryReport } from '@tidemark/simulation';
import { worstPause, type Strike } from './fault-log.ts';
import { DELIVERY_KINDS } from './handler-delays.ts';
import { profileOf, profileOption } from './profile.ts';
import { runChaos } from './run-chaos.ts';

const MIN_PER_SECOND = 150;

const OPTIONS = {
  minutes: option.decimal('duration').default(3),
  seed: option.nonNegative('seed of the random choices').default(1),
  acks: option.choice(['all', '1'], 'acks of the producers; 1 permits losses').default('all'),
  profile: profileOption,
  rate: option.positive('records per second of all producers together').default(400),
  faults: option.text('name', 'inject only these faults').list(),
  tiered: option.flag('use tiered topics, and also kill and freeze their store; needs minio'),
  privateMounts: option.flag('the process has its own mount namespace, so it can fill a disk'),
  plantedLosses: option
    .nonNegative('acknowledge records that were never sent, to test the checks')
    .default(0),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Random faults in a cluster of three; no acknowledged record may be lost',
  options: OPTIONS,
  run,
});

async function run(values: Options, { folder, defer }: RunContext): Promise<Verdict> {
  const forMs = values.minutes * 60_000;
  const store = values.tiered ? await S3Server.start() : undefined;
  const report = await runChaos({
    store,
    seed: values.seed,
    forMs,
    acks: values.acks,
    profile: profileOf(values.profile),
    folder,
    recordsPerSecond: values.rate,
    plantedLosses: values.plantedLosses,
    minAcknowledged: Math.round((forMs / 1_000) * MIN_PER_SECOND),
    ...(values.faults === undefined ? {} : { only: values.faults }),
    ...(values.privateMounts
      ? { onMount: (path: string) => defer(() => spawnSync('umount', ['-l', path])) }
      : {}),
    say: progress,
  });

  const { history, strikes } = report;
  printFaults(strikes);
  printPauses(strikes);
  for (const skipped of report.skipped) print(`skipped: ${skipped}`);
  for (const error of report.clientErrors) print(`client: ${error}`);
  for (const example of history.examples) print(example);
  const everyMs = Math.round(report.tookMs / strikes.length);
  print(
    `${strikes.length} faults, one every ${everyMs} ms; at most ${report.longestBetweenMs} ms between two injected faults`,
  );
  print(
    `acknowledged ${history.acknowledged} (${Math.round(history.acknowledged / (report.tookMs / 60_000))} a minute), unknown ${history.unknown}, failed ${history.failed}`,
  );
  for (const name of ['lost-write', 'duplicate', 'reordered'] as const) {
    print(`${name} ${history.counts.get(name) ?? 0}`);
  }
  printLosses(history);
  return verdictOf(history, values);
}

function printFaults(made: readonly Strike[]): void {
  for (const name of new Set(made.map((strike) => strike.name))) {
    const own = made.filter((strike) => strike.name === name);
    const pauses = summarize(own.map(({ pausesMs }) => worstPause(pausesMs)[1]));
    const delays = DELIVERY_KINDS.map(
      (kind) => `${kind} ${summarize(own.map(({ delaysMs }) => delaysMs[kind]))}`,
    );
    const fewest = Math.min(...own.map(({ acknowledged }) => acknowledged));
    print(
      `${name.padEnd(20)} n=${own.length}  pause ${pauses}  send to handler: ${delays.join(', ')}  acknowledged during the fault min=${fewest}`,
    );
  }
}

function summarize(timesMs: readonly number[]): string {
  const sorted = [...timesMs].sort((a, b) => a - b);
  return `p50=${sorted[Math.ceil(sorted.length / 2) - 1]!} max=${sorted.at(-1)!} ms`;
}

function printPauses(made: readonly Strike[]): void {
  for (const tp of [...made[0]!.pausesMs.keys()].sort()) {
    const pauseOf = (strike: Strike): number => strike.pausesMs.get(tp) ?? 0;
    const worst = made.reduce((known, each) => (pauseOf(each) > pauseOf(known) ? each : known));
    print(`${tp}: longest pause ${pauseOf(worst)} ms, in ${worst.name} #${worst.number}`);
  }
}

function printLosses({ losses }: HistoryReport): void {
  for (const { tp, fault, count, firstOffset, lastOffset } of losses) {
    const around = fault === '' ? 'after the last fault' : `around ${fault}`;
    print(`lost: ${count} acknowledged records of ${tp} ${around}, offsets ${firstOffset} to ${lastOffset}`);
  }
}

function verdictOf({ passed, acknowledged, counts }: HistoryReport, { seed, acks }: Options): Verdict {
  if (!passed) return { passed, detail: [...counts].map(([name, count]) => `${name} (${count})`).join(', ') };
  const lost = counts.get('lost-write') ?? 0;
  const permitted = lost === 0 ? '' : `, ${lost} of them LOST, which acks=1 permits`;
  return {
    passed,
    detail: `${acknowledged} acknowledged records with seed ${seed}, acks=${acks}${permitted}`,
  };
}
