// Compares Tidemark's gRPC API with kafkajs on a warmed-up Kafka. The clusters and their topics are those of the stream benchmark.
import {
  defineScenario,
  familyOf,
  messageOf,
  option,
  print,
  progress,
  signalOwn,
  type OptionValues,
  type RunContext,
} from '@tidemark/harness';
import { outputOf } from '../child.ts';
import { KAFKA_VERSION } from '../kafka-jars.ts';
import { Application } from '../side-by-side/application.ts';
import { compareSideBySide, TURN_OPTIONS, type Contender } from '../side-by-side/turns.ts';
import { loadTarget, requireLoadProgram } from '../streams/load-program.ts';
import { systemPlans } from '../streams/systems.ts';
import { withHealthyTopic } from '../streams/turn.ts';
import type { MeasuredSystem } from '../system.ts';
import type { LoadRequest } from './application-process.ts';
import { LOADS, type LoadName } from './loads.ts';

const LOAD_NAMES = Object.keys(LOADS) as LoadName[];
const OPTIONS = {
  ...TURN_OPTIONS,
  warm: option.nonNegative('seconds of load for Kafka before the first round').default(120),
  warmTidemark: option.nonNegative('the same for each client of Tidemark').default(15),
  loads: option.choice(LOAD_NAMES, 'only these loads').list(),
  acks: option.choice(['all', '1'], 'measure each load with these values').list().default(['all', '1']),
  brokers: option.choice(['1', '3'], 'servers of each system, and the replication factor').default('3'),
  recordService: option.negatedFlag('leave out plain RecordService'),
  kafka: option.negatedFlag('measure only Tidemark'),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Streams over gRPC, next to kafkajs on a warmed-up Kafka (needs the same as streams)',
  options: OPTIONS,
  run,
});

const PEER = 'kafkajs';
const SYNC_MS = 120_000;

/** Lets one cluster run at a time, because idle brokers use CPU time too. */
class Freezer {
  readonly #systems: readonly MeasuredSystem[];
  #running: MeasuredSystem | undefined;

  constructor(systems: readonly MeasuredSystem[]) {
    this.#systems = systems;
  }

  /** Returns whether the system may have been frozen. */
  switchTo(system: MeasuredSystem): boolean {
    if (system === this.#running) return false;
    for (const each of this.#systems)
      signalOwn(each.pids.flatMap(familyOf), each === system ? 'SIGCONT' : 'SIGSTOP');
    this.#running = system;
    return true;
  }
}

/** A system that does not start is skipped. The harness kills the others at the end. */
async function startSystems(options: Options, replicas: number): Promise<readonly MeasuredSystem[]> {
  const systems = [];
  for (const plan of systemPlans({
    ...options,
    brokers: replicas,
    replicas,
    nodes: [],
    settings: [],
    hostBrokers: undefined,
  })) {
    progress(`starting ${plan.name}`);
    try {
      systems.push(await plan.start());
    } catch (error) {
      print(`skipped ${plan.name}: ${messageOf(error)}`);
    }
  }
  return systems;
}

/** By the names of their columns. */
function librariesOf({ name }: MeasuredSystem, options: Options): Record<string, LoadRequest['library']> {
  if (name === 'kafka') return { [PEER]: 'kafkajs' };
  if (name === 'before') return { Before: { checkout: options.before } };
  return {
    Tidemark: { checkout: undefined },
    ...(options.recordService && { RecordService: 'record-service' }),
  };
}

async function run(options: Options, context: RunContext): Promise<void> {
  await requireLoadProgram();
  const { warm, warmTidemark, seconds, loads: loadNames = LOAD_NAMES } = options;
  const replicas = Number(options.brokers);
  const variants = new Map(
    options.acks.flatMap((acks) => loadNames.map((load) => [`${load}, acks=${acks}`, { load, acks }])),
  );
  const systems = await startSystems(options, replicas);
  const freezer = new Freezer(systems);
  const contenders = systems.flatMap((system) => {
    const { pids } = system;
    const addresses = (system.servers ?? system.kafkaServers!).split(',');
    const topics = loadTarget(system, { brokersPerHost: 1, replicas }, context.signal);
    return Object.entries(librariesOf(system, options)).map(([name, library]): Contender => {
      const application = new Application<LoadRequest>(new URL('application-process.js', import.meta.url));
      return {
        name,
        loads: [...variants.keys()],
        warmSeconds: name === PEER ? warm : warmTidemark,
        measure: (variant, loadSeconds) =>
          withHealthyTopic(topics, freezer.switchTo(system), progress, async (topic) => {
            // This load must not pay for the writes of the previous one.
            await outputOf('sync', [], SYNC_MS);
            return application.measure({
              ...variants.get(variant)!,
              library,
              addresses,
              topic,
              pids,
              seconds: loadSeconds,
            });
          }),
      };
    });
  });
  const setup = [
    `${replicas === 1 ? '1 server' : `${replicas} servers`}, replication factor ${replicas}`,
    `${warmTidemark} s of warm-up for Tidemark${options.kafka ? ` and ${warm} s for Kafka ${KAFKA_VERSION}` : ''}`,
    `${seconds} s per load`,
  ].join(', ');
  const loads = Object.fromEntries([...variants].map(([name, { load }]) => [name, LOADS[load].shown]));
  await compareSideBySide(contenders, { setup, peer: PEER, loads }, options, context);
}
