// Compares share groups with bindings to RabbitMQ's quorum queues, one server each. Installs amqplib in a
// temporary folder.
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import {
  defineScenario,
  familyOf,
  familyUsage,
  option,
  progress,
  requirePrograms,
  Skipped,
  type OptionValues,
  type RunContext,
} from '@tidemark/harness';
import { installPackages } from '../npm-packages.ts';
import { alignedTable, count, fixed, significant } from '../report.ts';
import { measureInTurn, median, range } from '../rounds.ts';
import { RoutingLoad } from './load.ts';
import { AMQPLIB, startRabbitMq } from './rabbitmq.ts';
import { startTidemarkRouting } from './tidemark.ts';

const OPTIONS = {
  queues: option.positive('queues that get each record').list().default([1, 10, 100]),
  size: option.positive('bytes in each record').default(1_024),
  prefetch: option.positive('unacknowledged deliveries of each queue').default(500),
  window: option.positive('unconfirmed records of the publisher').default(500),
  warmup: option.positive('seconds of load before each measurement').default(10),
  seconds: option.positive('seconds of load in each measurement').default(20),
  rounds: option.positive('measure each system this many times in turn').default(1),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Routing to several queues, next to RabbitMQ (needs RabbitMQ 4)',
  options: OPTIONS,
  run,
});

const SYSTEMS = ['tidemark', 'rabbitmq'] as const;
const FIGURES = [
  ['perSecond', 'deliveries/s'],
  ['diskBytes', 'disk bytes/delivery'],
  ['serverMicros', 'server CPU µs/delivery'],
  ['clientMicros', 'client CPU µs/delivery'],
] as const;

interface Measurement extends Readonly<Record<(typeof FIGURES)[number][0], number>> {
  readonly system: string;
}

/** Without the data that was deleted before it left the page cache. */
function writtenBytes(pid: number): number {
  const io = readFileSync(`/proc/${pid}/io`, 'utf8');
  return Number(/^write_bytes: (\d+)/m.exec(io)![1]) - Number(/^cancelled_write_bytes: (\d+)/m.exec(io)![1]);
}

function sample(pid: number) {
  const { user, system } = process.cpuUsage();
  return {
    seconds: performance.now() / 1_000,
    diskBytes: familyOf(pid).reduce((sum, each) => sum + writtenBytes(each), 0),
    serverMicros: familyUsage(pid).cpuSeconds * 1e6,
    clientMicros: user + system,
  };
}

async function measure(
  name: string,
  queueCount: number,
  options: Options,
  folder: string,
): Promise<Measurement> {
  const load = new RoutingLoad(queueCount, randomBytes(options.size), options.window);
  const queues = Array.from({ length: queueCount }, (_, at) => `queue-${at}`);
  const topology = { queues, prefetch: options.prefetch, onDelivery: load.onDelivery };
  const system = await (name === 'tidemark'
    ? startTidemarkRouting(topology)
    : startRabbitMq(topology, folder));
  try {
    await load.run(system, options.warmup);
    const before = sample(system.pid);
    const deliveries = await load.run(system, options.seconds);
    const after = sample(system.pid);
    const each = (figure: keyof typeof after): number => (after[figure] - before[figure]) / deliveries;
    progress(`${name}, ${queueCount} queues: ${count(1 / each('seconds'))} deliveries/s`);
    return {
      system: name,
      perSecond: 1 / each('seconds'),
      diskBytes: each('diskBytes'),
      serverMicros: each('serverMicros'),
      clientMicros: each('clientMicros'),
    };
  } finally {
    await system.stop();
  }
}

/** The last column is above 1 where Tidemark is better. */
function rowsOf(queueCount: number, measurements: readonly Measurement[]): string[][] {
  return FIGURES.map(([figure, unit]) => {
    const values = SYSTEMS.map((name) =>
      measurements.filter(({ system }) => system === name).map((each) => each[figure]),
    );
    const ratio = median(values[0]!) / median(values[1]!);
    const advantage = figure === 'perSecond' ? ratio : 1 / ratio;
    const ranges = values.map((each) => range(each, significant));
    return [String(queueCount), unit, ...ranges, Number.isFinite(advantage) ? fixed(advantage, 2) : '-'];
  });
}

async function run(options: Options, { folder }: RunContext): Promise<void> {
  if (process.platform !== 'linux') throw new Skipped('disk writes can only be measured on Linux');
  requirePrograms('rabbitmq-server', 'epmd');
  await installPackages(folder, [AMQPLIB]);
  const rows = [['QUEUES', 'UNIT', 'TIDEMARK', 'RABBITMQ', 'ADVANTAGE']];
  for (const queueCount of options.queues) {
    const round = async (name: string) => [await measure(name, queueCount, options, folder)];
    rows.push(...rowsOf(queueCount, await measureInTurn(options.rounds, SYSTEMS, round)));
  }
  process.stdout.write(alignedTable(rows));
}
