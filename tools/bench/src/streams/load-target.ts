// Runs the loads of one client against one system. The Go program manages the topics for all clients.
import { familyOf, familyUsage, messageOf } from '@tidemark/harness';
import { outputOf } from '../child.ts';
import { Application } from '../side-by-side/application.ts';
import type { MeasuredSystem } from '../system.ts';
import { CLIENTS, PYTHON_CLIENTS, type Client, type Load } from './clients.ts';
import { runLoadProgram } from './load-program.ts';
import type { LoadRequest } from './node/application-process.ts';
import type { StreamOptions } from './options.ts';
import { pythonLoads } from './python-loads.ts';
import type { Figures } from './results.ts';
import type { SystemPlan } from './systems.ts';
import { loadProgramTlsFlags } from './tls.ts';
import type { LoadTarget } from './turn.ts';

const ADMIN_MS = 30_000;
/** How much longer than planned a load may take. */
const GRACE_MS = 60_000;

type RunLoad = (topic: string, load: Load, seconds: number) => Promise<Omit<Figures, 'rssBytes'>>;

function nodeLoads(
  { servers, kafkaServers, pids }: MeasuredSystem,
  library: LoadRequest['library'],
  acks: LoadRequest['acks'],
): RunLoad {
  const application = new Application<LoadRequest>(new URL('node/application-process.js', import.meta.url));
  const addresses = (servers ?? kafkaServers!).split(',');
  return async (topic, load, seconds) => {
    const request = { library, acks, addresses, pids, topic, load, seconds };
    const { perSecond, serverCpuUs, clientCpuUs, p50Ms, p99Ms } = await application.measure(request);
    return { recordsPerSecond: perSecond, brokerCpuUs: serverCpuUs, clientCpuUs, p50Ms, p99Ms };
  };
}

/** After `signal` is aborted, no topic is created any more. */
export function loadTarget(
  { brokersPerHost, checkout }: SystemPlan,
  system: MeasuredSystem,
  client: Client,
  options: StreamOptions,
  signal: AbortSignal,
): LoadTarget {
  const { servers, kafkaServers, pids } = system;
  const cluster = [
    `-brokers=${kafkaServers}`,
    `-broker-count=${pids.length * brokersPerHost}`,
    `-replicas=${options.replicas}`,
    `-acks=${options.acks}`,
    `-sticky=${options.sticky}`,
    ...(client === 'grpc' ? [`-grpc=${servers}`] : []),
    ...(client === 'go' ? [`-grpc=${servers}`, '-library'] : []),
    ...loadProgramTlsFlags(options),
  ];
  const call = (topic: string, flags: readonly string[], maxMs = ADMIN_MS): Promise<string> => {
    signal.throwIfAborted();
    return runLoadProgram([...cluster, `-topic=${topic}`, ...flags], maxMs);
  };
  const goLoads: RunLoad = async (topic, load, seconds) => {
    const flags = [`-load=${load}`, `-seconds=${seconds}`, `-pids=${pids.flatMap(familyOf).join(' ')}`];
    return JSON.parse(await call(topic, flags, seconds * 1_000 + GRACE_MS)) as Omit<Figures, 'rssBytes'>;
  };
  const runLoad = CLIENTS[client].isGo
    ? goLoads
    : PYTHON_CLIENTS.some((each) => each === client)
      ? pythonLoads(system, client, options.acks, GRACE_MS)
      : nodeLoads(system, client === 'kafkajs' ? client : { checkout }, options.acks);
  return {
    createTopic: async (topic, stableMs) => {
      await call(topic, ['-create', `-stable=${stableMs}ms`]);
    },
    deleteTopic: async (topic) => {
      await call(topic, ['-delete']);
    },
    measure: async (topic, load, seconds) => {
      // This load must not pay for the writes of the previous one.
      await outputOf('sync', [], GRACE_MS);
      const figures = await runLoad(topic, load, seconds);
      const rssBytes = Math.max(...pids.map((pid) => familyUsage(pid).rssBytes)) / brokersPerHost;
      const problem = await call(topic, ['-check']).then(() => undefined, messageOf);
      return { figures: { ...figures, rssBytes }, problem };
    },
  };
}
