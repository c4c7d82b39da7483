// The client workloads of a run. They are derived from its seed and saved with its schedule when a run fails,
// so that it can be repeated even if the same seed produces other workloads later.

import type { ApplicationLoadOptions } from '../../clients/application-load.ts';
import type { ClientLoadOptions } from '../../clients/client-load.ts';
import type { CopyLoadOptions } from '../../clients/copy-load.ts';
import type { OverloadOptions } from '../../clients/overload-load.ts';
import type { QueueLoadOptions } from '../../clients/queue-load.ts';
import type { RoutingLoadOptions } from '../../clients/routing-load.ts';
import type { ScheduleLoadOptions } from '../../clients/schedule-load.ts';
import type { KafkaLoadOptions } from '../../kafka/kafka-load.ts';
import type { SimPrng } from '../../ports/sim-prng.ts';
import type { TieringLoadOptions } from '../../tiering/tiering-options.ts';
import type { CleanupLoadOptions } from './cleanup-load.ts';
import type { GroupLoadOptions } from './group-load.ts';
import type { MetadataLoadOptions } from './metadata-load.ts';
import type { OutageLoadOptions } from './outage-load.ts';
import type { RecordLoadOptions } from './record-load.ts';

export interface Workloads {
  readonly commands: MetadataLoadOptions;
  readonly records: RecordLoadOptions;
  readonly groups: GroupLoadOptions;
  /** Undefined, also in older saved runs: no compaction and no retention. */
  readonly upkeep?: CleanupLoadOptions | undefined;
  /** Undefined: no outage is longer than a retention or expiry time. */
  readonly outages?: OutageLoadOptions | undefined;
  /** Undefined: no topic is tiered. */
  readonly tiering?: TieringLoadOptions | undefined;
  /** Workload of production clients. Undefined: none. */
  readonly clients?: ClientLoadOptions | undefined;
  /**
   * Workload of Kafka clients, which includes the members of `groups`. Undefined: none. A run cannot have
   * both kinds of clients.
   */
  readonly kafka?: KafkaLoadOptions | undefined;
  /** Default: three or five voters and one or two observers, depending on the seed. */
  readonly nodes?: { readonly voters: number; readonly observers: number } | undefined;
  /**
   * The nodes do less idle work and recover sooner; see `leanVariant`. Such a run has no trial that depends
   * on their timeouts.
   */
  readonly isLean?: boolean | undefined;
  /** Brokers and consumers are in racks, so that consumers read from followers. */
  readonly hasRacks?: boolean | undefined;
  /** The controller replaces replicas after short absences, and the run ends with a `RepairTrial`. */
  readonly hasRepairTrial?: boolean | undefined;
  /** The run ends with `runBacklogTrial`. */
  readonly hasBacklogTrial?: boolean | undefined;
  /** Brokers have little memory for stored state, and the run ends with `runFullStateTrial`. */
  readonly hasFullStateTrial?: boolean | undefined;
}

/** Work of production clients that a run can be limited to. `all`: the first three at the same time. */
export const clientWorkloadKinds = [
  'copies',
  'queue',
  'later',
  'routing',
  'connect',
  'gateway',
  'results',
  'flows',
  'commits',
  'memory',
  'all',
] as const;
type ClientWorkloadKind = (typeof clientWorkloadKinds)[number];

/** Which runs have production clients. A job: all, and they do little else. */
export type ClientWorkloadSelection = 'never' | 'always' | ClientWorkloadKind;

/**
 * Enough commands to keep the metadata changing. With the drawn ones, a run with all jobs would spend much of
 * its time on them.
 */
const FEW_COMMANDS = { clients: 1, pauseMs: 400 };

export function randomWorkloads(prng: SimPrng, share: ClientWorkloadSelection): Workloads {
  const loads = {
    commands: drawCommands(prng.fork('commands')),
    records: drawRecords(prng.fork('records')),
    groups: drawGroups(prng.fork('groups')),
    upkeep: drawCleanup(prng.fork('upkeep')),
  };
  if (share === 'never') return loads;
  const clients = drawClients(prng.fork('clients'));
  const only = clientWorkloadKinds.find((job) => job === share);
  // The other workloads would cause most of the events without checking more than other runs do.
  const records = {
    ...loads.records,
    partitions: 1,
    producersPerPartition: 1,
    weakPartitions: 0,
    pauseMs: 200,
  };
  /** Half of the runs with production clients have a job, independently of the other jobs. */
  const drawJob = <T>(job: ClientWorkloadKind, draw: (prng: SimPrng) => T): T | undefined => {
    const jobPrng = prng.fork(job);
    const isDrawn = !jobPrng.chance(2);
    return (only === undefined ? isDrawn : only === job || only === 'all') ? draw(jobPrng) : undefined;
  };
  const copies = drawJob('copies', drawCopies);
  const protocol = (['classic', 'consumer', 'consumer', 'both'] as const)[prng.fork('protocol').below(4)]!;
  return {
    ...loads,
    records,
    groups: { ...loads.groups, groups: 0 },
    ...(only === 'all' ? { commands: { ...loads.commands, ...FEW_COMMANDS }, upkeep: undefined } : {}),
    clients: {
      ...(only === undefined ? clients : { ...clients, topics: 0 }),
      copies,
      protocol,
      queue: drawJob('queue', drawQueue),
      later: drawJob('later', drawLater),
      routing: only === 'routing' ? drawRouting(prng.fork('routing')) : undefined,
      connect: only === 'connect' ? drawApplication(prng.fork('connect')) : undefined,
      gateway: only === 'gateway' ? drawApplication(prng.fork('gateway')) : undefined,
      commits: only === 'commits' ? drawApplication(prng.fork('commits')) : undefined,
      memory: only === 'memory' ? drawApplication(prng.fork('memory')) : undefined,
      flows: only === 'flows' ? drawApplication(prng.fork('flows')) : undefined,
      results: only === 'results' ? drawApplication(prng.fork('results')) : undefined,
    },
  };
}

/**
 * Uses few clients, and topics with a single replica in three of four runs. Otherwise, half of all events
 * would come from unused topics and idle followers.
 */
function drawCommands(prng: SimPrng): MetadataLoadOptions {
  return {
    clients: 1 + prng.below(5),
    pauseMs: 5 + prng.below(40),
    timeoutMs: 300 + prng.below(700),
    topicReplicas: prng.chance(4) ? 3 : 1,
  };
}

function drawRecords(prng: SimPrng): RecordLoadOptions {
  return {
    partitions: 1 + prng.below(3),
    producersPerPartition: 1 + prng.below(2),
    weakPartitions: prng.below(2),
    pauseMs: 5 + prng.below(40),
    link: { trouble: [0, 0, 8, 30][prng.below(4)]!, timeoutMs: 200 + prng.below(600) },
    turn: { workMs: 200 + prng.below(1_000), restMs: [0, 0, 1_500, 3_000][prng.below(4)]! },
    deletePauseMs: [undefined, undefined, 100, 500][prng.below(4)],
  };
}

/** Only in one run of three, so that the others are cheaper. */
function drawCleanup(prng: SimPrng): CleanupLoadOptions | undefined {
  return prng.chance(3) ? { pauseMs: 20 + prng.below(100) } : undefined;
}

function drawGroups(prng: SimPrng): GroupLoadOptions {
  return {
    groups: 1 + prng.below(2),
    membersPerGroup: 2 + prng.below(2),
    partitions: 3 + prng.below(3),
    pauseMs: 10 + prng.below(40),
    link: { trouble: [0, 0, 8, 30][prng.below(4)]!, timeoutMs: 200 + prng.below(400) },
  };
}

export function drawOverload(prng: SimPrng): OverloadOptions {
  return { ...drawApplication(prng), factor: prng.pick([2, 5]), refusalOneIn: prng.pick([4, 10, 50]) };
}

function drawCopies(prng: SimPrng): CopyLoadOptions {
  return {
    workers: 1 + prng.below(2),
    partitions: 1 + prng.below(2),
    pauseMs: 20 + prng.below(60),
    changePauseMs: [600, 1_500, 4_000][prng.below(3)]!,
    preparedOneIn: prng.chance(2) ? 3 : 0,
    interruptedOneIn: prng.chance(2) ? 3 : undefined,
  };
}

function drawQueue(prng: SimPrng): QueueLoadOptions {
  const options = {
    workers: 1 + prng.below(3),
    partitions: 1 + prng.below(2),
    pauseMs: 15 + prng.below(50),
    changePauseMs: [500, 1_500, 4_000][prng.below(3)]!,
    deliveryLimit: 3 + prng.below(3),
    retryMs: [0, 0, 100][prng.below(3)]!,
    keys: [0, 0, 3][prng.below(3)]!,
    largeOneIn: prng.chance(2) ? 3 : undefined,
  };
  // In a third of the runs each, and in a quarter.
  const { pauseMs } = options;
  return {
    ...options,
    hasStuckJob: pauseMs % 3 === 0,
    hasRetention: pauseMs % 3 === 1,
    hasJobIds: pauseMs % 3 === 2,
    hasJobLimits: pauseMs % 3 === 1,
    hasShortJobs: pauseMs % 4 === 0,
  };
}

function drawLater(prng: SimPrng): ScheduleLoadOptions {
  return {
    partitions: 1 + prng.below(2),
    pauseMs: 15 + prng.below(60),
    maxDelayMs: [100, 1_000, 5_000][prng.below(3)]!,
    lingerMs: [0, 0, 20][prng.below(3)]!,
    transactionOneIn: [0, 5][prng.below(2)]!,
    hasRetention: prng.chance(2),
    maxWaiting: prng.chance(4) ? 20 : undefined,
    hasRecurring: prng.chance(2),
  };
}

export function drawRouting(prng: SimPrng): RoutingLoadOptions {
  return {
    partitions: 1 + prng.below(3),
    pauseMs: 10 + prng.below(40),
    changePauseMs: prng.pick([20, 100, 400]),
    unroutable: prng.pick(['keep', 'reject', 'forward'] as const),
    withholdOneIn: prng.pick([3, 10]),
  };
}

export function drawApplication(prng: SimPrng): ApplicationLoadOptions {
  return { partitions: 1 + prng.below(2), pauseMs: 30 + prng.below(100), workerMs: prng.pick([800, 3_000]) };
}

function drawClients(prng: SimPrng): ClientLoadOptions {
  return {
    topics: 2 + prng.below(2),
    partitions: 1 + prng.below(3),
    membersPerGroup: 1 + prng.below(2),
    pauseMs: 10 + prng.below(60),
    changePauseMs: [300, 800, 2_000][prng.below(3)]!,
    faultPauseMs: [undefined, 500, 1_500][prng.below(3)],
  };
}
