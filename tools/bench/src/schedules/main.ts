#!/usr/bin/env node
// `make bench-schedules`: how late scheduled records are delivered, next to the timer of RocketMQ. Progress goes to stderr, the result to
// stdout.
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { positive, runCommand } from '../command.ts';
import { processUsage } from '../process-usage.ts';
import { alignedTable, count, fixed } from '../report.ts';
import { measureInTurn, range } from '../rounds.ts';
import { ScalingBroker } from '../scaling/broker.ts';
import { scheduleLoad, type ScheduleFigures, type ScheduleLoad } from './load.ts';
import { downloadRocketMq, RocketMq } from './rocketmq.ts';

const USAGE = `usage: node tools/bench/dist/schedules/main.js [options]

Schedules records in one broker, and measures their delays while other records are written.

  --records 50000       scheduled records
  --seconds 30          their times are spread over this time
  --rate 10000          other records per second
  --rounds 3            measure each system this many times in turn
  --rocketmq DIR        also measure RocketMQ, with the jars in this folder. Maven downloads them if it is empty
  --precisions 1000,100 values of RocketMQ's timerPrecisionMs; 1000 is its default
`;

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

interface Options extends ScheduleLoad {
  readonly rounds: number;
  readonly rocketMq: string | undefined;
  readonly precisionsMs: readonly number[];
}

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

function parse(): Options {
  const { values } = parseArgs({
    options: {
      records: { type: 'string', default: '50000' },
      seconds: { type: 'string', default: '30' },
      rate: { type: 'string', default: '10000' },
      rounds: { type: 'string', default: '3' },
      rocketmq: { type: 'string' },
      precisions: { type: 'string', default: '1000,100' },
    },
  });
  const number = (name: 'records' | 'seconds' | 'rate' | 'rounds'): number => positive(name, values[name]);
  return {
    records: number('records'),
    seconds: number('seconds'),
    rate: number('rate'),
    rounds: number('rounds'),
    rocketMq: values.rocketmq,
    precisionsMs: values.precisions.split(',').map((text) => positive('precisions', text)),
  };
}

async function startTidemark(): Promise<MeasuredBroker> {
  const broker = await ScalingBroker.start();
  return {
    pid: broker.pid,
    measure: (load) => scheduleLoad(broker.address, load),
    stop: () => broker.remove(),
  };
}

/** By name. RocketMQ moves due records once per `timerPrecisionMs`, which is 1,000 by default and at least 100. */
function systemsOf({ rocketMq, precisionsMs }: Options): ReadonlyMap<string, () => Promise<MeasuredBroker>> {
  const systems = new Map([['tidemark', startTidemark]]);
  if (rocketMq === undefined) return systems;
  for (const ms of precisionsMs)
    systems.set(`rocketmq, precision ${ms} ms`, () => RocketMq.start(rocketMq, ms));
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

async function main(options: Options): Promise<void> {
  const rocketMq = options.rocketMq === undefined ? undefined : resolve(options.rocketMq);
  if (rocketMq !== undefined) await downloadRocketMq(rocketMq);
  const systems = new Map(systemsOf({ ...options, rocketMq }));
  const results = await measureInTurn(options.rounds, [...systems.keys()], async (name) => [
    await measure(name, systems.get(name)!, options),
  ]);
  process.stdout.write(render(results));
}

await runCommand(USAGE, parse, main);
