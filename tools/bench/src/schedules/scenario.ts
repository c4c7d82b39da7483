// Schedules records in one broker, and measures their delays while other records are written.
import { resolve } from 'node:path';
import { defineScenario, option, processUsage, type OptionValues } from '@tidemark/harness';
import { alignedTable, count, fixed } from '../report.ts';
import { measureInTurn, range } from '../rounds.ts';
import { ScalingBroker } from '../scaling/broker.ts';
import { scheduleLoad, type ScheduleFigures, type ScheduleLoad } from './load.ts';
import { downloadRocketMq, RocketMq } from './rocketmq.ts';

const OPTIONS = {
  records: option.positive('scheduled records').default(50_000),
  seconds: option.positive('their times are spread over this period').default(30),
  rate: option.positive('other records per second').default(10_000),
  rounds: option.positive('measure each system this many times in turn').default(3),
  rocketmq: option.text(
    'dir',
    'also measure RocketMQ, with the jars in this folder; Maven fills an empty one',
  ),
  precisions: option.positive("values of RocketMQ's timerPrecisionMs").list().default([1_000, 100]),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'How late scheduled records are delivered, optionally next to RocketMQ',
  options: OPTIONS,
  run,
});

const HEADERS = [
  'SYSTEM',
  'SCHEDULED-S',
  'DELIVERED',
  'REPEATED',
  'EARLY',
  'P50-MS',
  'P99-MS',
  'MAX-MS',
  'CPU-S',
  'RSS-MIB',
];

interface Measurement extends ScheduleFigures {
  readonly system: string;
  /** Of the broker, from its start. */
  readonly cpuSeconds: number;
  readonly rssMebibytes: number;
}

interface MeasuredBroker {
  readonly pid: number;
  measure(load: ScheduleLoad): Promise<ScheduleFigures>;
  stop(): Promise<void>;
}

async function startTidemark(): Promise<MeasuredBroker> {
  const broker = await ScalingBroker.start();
  return {
    pid: broker.pid,
    measure: (load) => scheduleLoad(broker.address, load),
    stop: () => broker.remove(),
  };
}

/**
 * By name. RocketMQ moves due records once per `timerPrecisionMs`, which is 1,000 by default and at
 * least 100.
 */
function systemsOf({ rocketmq, precisions }: Options): ReadonlyMap<string, () => Promise<MeasuredBroker>> {
  const systems = new Map([['tidemark', startTidemark]]);
  if (rocketmq === undefined) return systems;
  for (const ms of precisions)
    systems.set(`rocketmq, precision ${ms} ms`, () => RocketMq.start(rocketmq, ms));
  return systems;
}

async function measure(
  system: string,
  start: () => Promise<MeasuredBroker>,
  load: ScheduleLoad,
): Promise<Measurement> {
  const broker = await start();
  try {
    const figures = await broker.measure(load);
    const { cpuSeconds, rssBytes } = processUsage(broker.pid);
    return { system, ...figures, cpuSeconds, rssMebibytes: rssBytes / 1_048_576 };
  } finally {
    await broker.stop();
  }
}

function render(results: readonly Measurement[]): string {
  const rows = [...new Set(results.map(({ system }) => system))].map((system) => {
    const rounds = results.filter((each) => each.system === system);
    const figure = (name: Exclude<keyof Measurement, 'system'>, format = count): string =>
      range(
        rounds.map((each) => each[name]),
        format,
      );
    return [
      ...[system, figure('scheduledSeconds', (value) => fixed(value, 1))],
      ...[figure('delivered'), figure('repeated'), figure('early')],
      ...[figure('p50Ms'), figure('p99Ms'), figure('maxMs'), figure('cpuSeconds'), figure('rssMebibytes')],
    ];
  });
  return alignedTable([HEADERS, ...rows]);
}

async function run(options: Options): Promise<void> {
  const rocketmq = options.rocketmq === undefined ? undefined : resolve(options.rocketmq);
  if (rocketmq !== undefined) await downloadRocketMq(rocketmq);
  const systems = new Map(systemsOf({ ...options, rocketmq }));
  const results = await measureInTurn(options.rounds, [...systems.keys()], async (name) => [
    await measure(name, systems.get(name)!, options),
  ]);
  process.stdout.write(render(results));
}
