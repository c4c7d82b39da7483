// Runs the loads of one client against one system. The Go program manages the topics for all clients.
import { familyOf, familyUsage, messageOf, type SlowDisk } from '@tidemark/harness';
import { outputOf } from '../child.ts';
import type { EtcdSystem } from '../etcd-system.ts';
import { Application } from '../side-by-side/application.ts';
import type { MeasuredSystem } from '../system.ts';
import { CLIENTS, HTTP_CLIENTS, PYTHON_CLIENTS, type Client, type Workload } from './clients.ts';
import { untilIdle } from './idle.ts';
import { buildWithLibraryOf, runLoadProgram } from './load-program.ts';
import type { LoadRequest } from './node/application-process.ts';
import type { StreamOptions } from './options.ts';
import { pythonLoads } from './python-loads.ts';
import type { Figures } from './results.ts';
import type { SystemPlan } from './systems.ts';
import { loadProgramTlsFlags } from './tls.ts';
import type { LoadTarget } from './turn.ts';

/** How much longer than planned a load may take. */
const GRACE_MS = 60_000;
/** Each call of the Go program may take this much longer for each partition. */
const PARTITION_MS = 100;

type RunLoad = (topic: string, workload: Workload, seconds: number) => Promise<Omit<Figures, 'rssBytes'>>;

function nodeLoads(
  { servers, kafkaServers, pids }: MeasuredSystem,
  library: LoadRequest['library'],
  { acks, keys }: StreamOptions,
): RunLoad {
  const application = new Application<LoadRequest>(new URL('node/application-process.js', import.meta.url));
  const addresses = (servers ?? kafkaServers!).split(',');
  return async (topic, workload, seconds) => {
    const request = { library, acks, keys, addresses, pids, topic, ...workload, seconds };
    const { perSecond, serverCpuUs, clientCpuUs, p50Ms, p99Ms } = await application.measure(request);
    return { recordsPerSecond: perSecond, brokerCpuUs: serverCpuUs, clientCpuUs, p50Ms, p99Ms };
  };
}

export interface Surroundings {
  readonly options: StreamOptions;
  readonly disk: SlowDisk | undefined;
  /** After it is aborted, no topic is created any more. */
  readonly signal: AbortSignal;
  /** The servers of all systems that are running. */
  readonly allPids: () => readonly number[];
}

export function loadTarget(
  { brokersPerHost, checkout, flush }: SystemPlan,
  system: MeasuredSystem,
  client: Client,
  { options, disk, signal, allPids }: Surroundings,
): LoadTarget {
  const { servers, kafkaServers, pids } = system;
  const cluster = [
    `-brokers=${kafkaServers}`,
    `-broker-count=${pids.length * brokersPerHost}`,
    `-replicas=${options.replicas}`,
    `-acks=${options.acks}`,
    `-keys=${options.keys}`,
    `-flush=${flush === 'by topic'}`,
    `-sync-counts=${disk?.countsFolder ?? ''}`,
    `-sticky=${options.sticky}`,
    ...(client === 'grpc' ? [`-grpc=${servers}`] : []),
    ...(client === 'go' ? [`-grpc=${servers}`, '-library'] : []),
    ...loadProgramTlsFlags(options),
  ];
  const isHttp = client === 'etcd' || HTTP_CLIENTS.some((each) => each === client);
  const overHttp = isHttp ? [`-grpc=${servers}`, `-http=${client}`] : [];
  let program: Promise<string> | undefined;
  const call = async (
    topic: string,
    partitions: number,
    flags: readonly string[],
    seconds = 0,
  ): Promise<string> => {
    signal.throwIfAborted();
    if (client === 'go' && checkout !== undefined) program ??= buildWithLibraryOf(checkout);
    return runLoadProgram(
      [...cluster, `-topic=${topic}`, `-partitions=${partitions}`, ...flags],
      seconds * 1_000 + GRACE_MS + partitions * PARTITION_MS,
      await program,
    );
  };
  const goLoads: RunLoad = async (topic, { load, partitions }, seconds) => {
    const flags = [
      ...overHttp,
      `-load=${load}`,
      `-seconds=${seconds}`,
      `-pids=${pids.flatMap(familyOf).join(' ')}`,
    ];
    return JSON.parse(await call(topic, partitions, flags, seconds)) as Omit<Figures, 'rssBytes'>;
  };
  const runLoad = CLIENTS[client].isGo
    ? goLoads
    : PYTHON_CLIENTS.some((each) => each === client)
      ? pythonLoads(system, { client, checkout }, options, GRACE_MS)
      : nodeLoads(system, client === 'kafkajs' ? client : { checkout }, options);
  // etcd has no topics, so only its health is checked.
  const manage = async (topic: string, partitions: number, ...flags: readonly string[]): Promise<void> => {
    await (client === 'etcd' ? (system as EtcdSystem).untilHealthy() : call(topic, partitions, flags));
  };
  return {
    createTopic: (topic, partitions, stableMs) =>
      manage(topic, partitions, '-create', `-stable=${stableMs}ms`),
    deleteTopic: (topic, partitions) => manage(topic, partitions, '-delete'),
    checkRunning: () => system.checkRunning(),
    measure: async (topic, workload, seconds) => {
      // This load must not pay for the previous one, or for the creation of its topic.
      await untilIdle(allPids());
      await outputOf('sync', [], GRACE_MS);
      const figures = await runLoad(topic, workload, seconds);
      const rssBytes = Math.max(...pids.map((pid) => familyUsage(pid).rssBytes)) / brokersPerHost;
      const problem = await manage(topic, workload.partitions, '-check').then(() => undefined, messageOf);
      return { figures: { ...figures, rssBytes }, problem };
    },
  };
}
