// `make bench NAME=overload`: offers multiples of their capacity to Tidemark and Apache Kafka, one after the
// other, and counts the calls that succeed within their deadlines.
import { writeFile } from 'node:fs/promises';
import {
  defineScenario,
  drawPlot,
  familyUsage,
  messageOf,
  option,
  print,
  progress,
  type OptionValues,
  type RunContext,
} from '@tidemark/harness';
import { requireKafka } from '../kafka-jars.ts';
import { startKafka } from '../kafka-system.ts';
import { count } from '../report.ts';
import { LOAD_PROGRAM, requireLoadProgram, runLoadProgram } from '../streams/load-program.ts';
import type { MeasuredSystem } from '../system.ts';
import { startTidemark } from '../tidemark-system.ts';
import { findCapacity } from './capacity.ts';
import { overloadPlotScript, renderOverload, type Curve, type Point } from './figures.ts';
import { LineProcess } from './line-process.ts';
import { atRate, inLoop, offeredRate, successRate, type Generator } from './phase.ts';

const BROKERS = 3;
const COMMAND_SECONDS = 60;
const MIN_IN_SYNC = 'min.insync.replicas=2';
const LOADS = ['produce', 'transactions'] as const;
const SYSTEMS = ['tidemark', 'kafka'] as const;

const OPTIONS = {
  loads: option.choice(LOADS, 'loads').list().default(LOADS),
  systems: option.choice(SYSTEMS, 'systems').list().default(SYSTEMS),
  factors: option.decimal('offered rates, as multiples of the capacity').list().default([0.5, 1, 2, 5, 10]),
  seconds: option.positive('duration of each rate').default(20),
  warm: option.positive('seconds for which each load warms up Kafka').default(120),
  warmTidemark: option.positive('seconds for which each load warms up Tidemark').default(30),
  node: option.text('path', "the Node binary of Tidemark's brokers"),
  plot: option.text('file', 'write an SVG plot; needs gnuplot'),
  json: option.text('file', 'save the results after every load'),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Successful against offered calls, next to Kafka',
  options: OPTIONS,
  run,
});

interface Contender {
  readonly start: () => Promise<MeasuredSystem>;
  readonly warmSeconds: number;
  /** `prefix` comes before the name of a load in the generator's kind of calls. */
  readonly protocols: readonly { readonly label: string; readonly prefix: string }[];
}

function contenders({ node, warm, warmTidemark }: Options): Record<(typeof SYSTEMS)[number], Contender> {
  const tidemark = { brokers: BROKERS, maxSeconds: COMMAND_SECONDS, kafkaListener: true };
  // Kafka does not sync before it acknowledges.
  const settings = [MIN_IN_SYNC, 'flush.policy=os'];
  return {
    tidemark: {
      start: () => startTidemark({ ...tidemark, settings, node: node ?? process.execPath }),
      warmSeconds: warmTidemark,
      protocols: [
        { label: 'Tidemark, gRPC', prefix: '' },
        { label: "Tidemark, Kafka's protocol", prefix: 'kafka-' },
      ],
    },
    kafka: {
      start: () => startKafka(BROKERS, COMMAND_SECONDS, [MIN_IN_SYNC]),
      warmSeconds: warm,
      protocols: [{ label: 'Apache Kafka', prefix: 'kafka-' }],
    },
  };
}

async function run(options: Options, { defer }: RunContext): Promise<void> {
  if (options.systems.includes('kafka')) requireKafka();
  await requireLoadProgram();
  const curves: Curve[] = [];
  defer(() => {
    if (curves.length === 0) return;
    print(renderOverload(curves));
    if (options.plot !== undefined) drawPlot(overloadPlotScript(curves, options.plot));
  });
  for (const name of options.systems) {
    const { start, warmSeconds, protocols } = contenders(options)[name];
    const system = await start();
    for (const { label, prefix } of protocols) {
      for (const load of options.loads) {
        progress(`${label}: ${load}`);
        try {
          const figures = await measure(system, `${prefix}${load}`, warmSeconds, options);
          curves.push({ load, system: label, ...figures });
        } catch (error) {
          print(`${label}: ${load} has failed: ${messageOf(error)}`);
        }
        if (options.json !== undefined) await writeFile(options.json, JSON.stringify(curves));
      }
    }
    await system.stop();
  }
}

async function measure(
  { kafkaServers, servers = '', pids }: MeasuredSystem,
  calls: string,
  warmSeconds: number,
  { factors, seconds }: Options,
): Promise<Pick<Curve, 'capacity' | 'points'>> {
  const flags = [`-brokers=${kafkaServers}`, `-grpc=${servers}`, `-topic=${calls}`];
  await runLoadProgram([...flags, '-create', '-stable=2s'], COMMAND_SECONDS * 1_000);
  const generator: Generator = new LineProcess([LOAD_PROGRAM, ...flags, `-calls=${calls}`]);
  const cpuSeconds = (): number => pids.reduce((sum, pid) => sum + familyUsage(pid).cpuSeconds, 0);
  try {
    const warmUp = await generator.request(inLoop(warmSeconds));
    progress(`  successes in each second of the warm-up: ${warmUp.perSecond.join(' ')}`);
    const { rate: capacity, isGeneratorLimit } = await findCapacity(warmUp, (phase) =>
      generator.request(phase),
    );
    progress(`  capacity: ${count(capacity)}${isGeneratorLimit ? ', limited by the generator' : ''}`);
    const points: Point[] = [];
    for (const factor of factors) {
      const cpuBefore = cpuSeconds();
      const tally = await generator.request(atRate(factor * capacity, seconds));
      const [offered, succeeded] = [offeredRate(tally), successRate(tally)];
      const perCpuSecond = tally.succeeded / (cpuSeconds() - cpuBefore);
      points.push({ factor, offered, succeeded, perCpuSecond });
      progress(`  ${count(succeeded)} of ${count(offered)}; failures: ${JSON.stringify(tally.failures)}`);
    }
    return { capacity, points };
  } finally {
    await generator.close();
  }
}
