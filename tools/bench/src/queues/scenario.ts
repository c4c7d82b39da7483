// Compares the `Queue` of the client with BullMQ on Redis and with NATS JetStream. Installs their clients in
// a temporary folder.
import {
  defineScenario,
  isInstalled,
  messageOf,
  option,
  progress,
  Skipped,
  type OptionValues,
  type RunContext,
} from '@tidemark/harness';
import { outputOf } from '../child.ts';
import { count } from '../report.ts';
import { Application } from '../side-by-side/application.ts';
import { compareSideBySide, TURN_OPTIONS, type Contender } from '../side-by-side/turns.ts';
import type { LoadRequest } from './application-process.ts';
import { untilIdle } from './idle.ts';
import { installJetStream } from './jetstream-client.ts';
import { BULLMQ_VERSION, installBullMq } from './libraries.ts';
import { LOADS, type LoadName } from './loads.ts';
import { startBrokers, startNats, startRedis, type QueueServers } from './servers.ts';

const LOAD_NAMES = Object.keys(LOADS) as LoadName[];
const OPTIONS = {
  ...TURN_OPTIONS,
  warm: option.nonNegative('seconds of warm-up for each system, divided among the loads').default(300),
  loads: option.choice(LOAD_NAMES, 'only these loads').list(),
  brokers: option
    .choice(['1', '3'], 'servers and replicas of Tidemark and NATS; Redis always has one')
    .default('3'),
  peers: option.choice(['bullmq', 'jetstream'], 'only these other systems').list(),
  backlog: option.positive('instead of the loads, measure the memory with this many waiting jobs, once'),
  finished: option.positive('instead of the loads, measure the memory with this many finished jobs, once'),
  children: option.positive('children of the parent in the load flow').default(10_000),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'Job queues, next to BullMQ (needs redis-server) and JetStream (needs nats-server)',
  options: OPTIONS,
  run,
});

const PEER_PROGRAMS = { bullmq: 'redis-server', jetstream: 'nats-server' };
const JETSTREAM_LOADS: readonly string[] = LOAD_NAMES.filter((load) => load !== 'delayed' && load !== 'flow');
/** Only for the time limit of `--backlog` and `--finished`. */
const MIN_JOBS_PER_SECOND = 1_000;

interface System {
  readonly name: string;
  readonly servers: QueueServers;
  readonly library: LoadRequest['library'];
}

async function startSystems(
  { brokers, fsync, before, peers = ['bullmq', 'jetstream'] }: Options,
  { folder, defer }: RunContext,
): Promise<readonly System[]> {
  const missing = peers.filter((peer) => !isInstalled(PEER_PROGRAMS[peer]));
  const problem = `not installed: ${missing.map((peer) => PEER_PROGRAMS[peer]).join(', ')}`;
  if (missing.length === peers.length && before === undefined) throw new Skipped(problem);
  if (missing.length > 0) progress(`Left out, because ${problem}`);
  const installed = peers.filter((peer) => !missing.includes(peer));
  for (const peer of installed) {
    await (peer === 'bullmq' ? installBullMq : installJetStream)(folder).catch((error: unknown) => {
      throw new Skipped(messageOf(error));
    });
  }
  const systems: System[] = [];
  const add = (name: string, servers: QueueServers, library: System['library']): void => {
    defer(() => servers.stop());
    systems.push({ name, servers, library });
  };
  add('Tidemark', await startBrokers(Number(brokers), fsync), { checkout: undefined });
  if (before !== undefined)
    add('Before', await startBrokers(Number(brokers), fsync, before), { checkout: before });
  if (installed.includes('bullmq'))
    add(`BullMQ ${BULLMQ_VERSION}`, await startRedis(folder, fsync), { bullMqFolder: folder });
  if (installed.includes('jetstream')) {
    const version = /\d[\d.]+/.exec(await outputOf('nats-server', ['--version'], 10_000))?.[0];
    add(`JetStream ${version}`, await startNats(folder, Number(brokers), fsync), { jetStreamFolder: folder });
  }
  return systems;
}

function memoryLoadOf({ backlog, finished }: Options): Exclude<LoadRequest['load'], string> | undefined {
  if (finished !== undefined) return { memoryOf: 'finished', jobs: finished };
  return backlog === undefined ? undefined : { memoryOf: 'waiting', jobs: backlog };
}

function contenderOf(
  { name, servers, library }: System,
  loads: readonly string[],
  options: Options,
): Contender {
  const { warm, children } = options;
  const application = new Application<LoadRequest>(new URL('application-process.js', import.meta.url));
  const { addresses, pids } = servers;
  return {
    name,
    loads: 'jetStreamFolder' in library ? loads.filter((load) => JETSTREAM_LOADS.includes(load)) : loads,
    warmSeconds: warm,
    measure: async (loadName, seconds) => {
      const load = memoryLoadOf(options) ?? (loadName as LoadName);
      try {
        return await application.measure({ library, addresses, pids, load, seconds, children });
      } finally {
        await servers
          .clear()
          .catch((error: unknown) => progress(`a queue was not deleted: ${messageOf(error)}`));
        await untilIdle(pids);
      }
    },
  };
}

function planOf(options: Options) {
  const { loads = LOAD_NAMES, warm, seconds } = options;
  const memory = memoryLoadOf(options);
  if (memory === undefined) {
    const shown = Object.fromEntries(loads.map((load) => [load, LOADS[load].shown]));
    return { options, loads: shown, timing: `${warm} s of warm-up, ${seconds} s per load` };
  }
  return {
    options: { ...options, warm: 0, rounds: 1, seconds: memory.jobs / MIN_JOBS_PER_SECOND },
    loads: {
      [`${count(memory.jobs)} ${memory.memoryOf} jobs`]: ['rssMebibytes', 'addedRssMebibytes'] as const,
    },
    timing: 'no warm-up',
  };
}

async function run(given: Options, context: RunContext): Promise<void> {
  const { options, loads, timing } = planOf(given);
  const systems = await startSystems(options, context);
  const contenders = systems.map((system) => contenderOf(system, Object.keys(loads), options));
  const servers = options.brokers === '1' ? '1 server' : `${options.brokers} servers (Redis: 1)`;
  await compareSideBySide(contenders, { setup: `${servers}, ${timing}`, loads }, options, context);
}
