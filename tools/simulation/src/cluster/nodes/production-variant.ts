// Settings that vary between simulated clusters, depending on the seed. They are smaller and shorter than
// those of a server, so that a few seconds include segment rolls, log deletion, and snapshots in one or more
// pieces.

import { type BrokerConfig, NO_LIMIT } from '@tidemark/config';
import { ImageDigester } from '@tidemark/controller';
import type { NodeId } from '@tidemark/core';
import type { LogConfig } from '@tidemark/log';
import { metadataLogConfig } from '@tidemark/quorum';
import { defaultRaftLimits, type RaftLimits } from '@tidemark/raft';
import type { ReplicationSettings } from '@tidemark/replica';
import type { NodeConstants } from '@tidemark/node';
import type { ScheduleLoadOptions } from '../../clients/schedule-load.ts';
import { SimPrng } from '../../ports/sim-prng.ts';
import type { TieringLoadOptions } from '../../tiering/tiering-options.ts';
import { TRIAL_STATE_BYTES } from '../faults/full-state-trial.ts';
import { FAULTY_REPAIR_DELAY_MS } from '../faults/repair-trial.ts';
import type { Workloads } from '../loads/workloads.ts';

const simulatedLimits: RaftLimits = {
  ...defaultRaftLimits,
  maxInFlightBytes: 16 * 1024,
  maxInFlightMessages: 8,
  maxUncommittedBytes: 64 * 1024,
};

/** The varying settings of a cluster. */
export interface ClusterVariant {
  /** `broker.unreachable.timeout.ms` */
  readonly unreachableMs: number;
  /** `broker.session.timeout.ms` */
  readonly sessionTimeoutMs: number;
  readonly limits: RaftLimits;
  readonly log: LogConfig;
  readonly snapshotEveryBytes: number;
  readonly saveAfterMs: number;
  readonly digester: ImageDigester;
  readonly replication: Omit<ReplicationSettings, 'requestTimeoutMs'>;
  /** Segment size for partition logs. */
  readonly recordSegmentBytes: number;
  /** Segment size for tiered topics. Default: 1,024. */
  readonly tieredSegmentBytes?: number;
  readonly highWatermarkMs: number;
  /** File descriptors for the log directory. Undefined: enough for all files. */
  readonly maxOpenFiles: number | undefined;
  /** Whether brokers run compaction and retention, at intervals suitable for a short run. */
  readonly hasCleanup: boolean;
  /** Whether retention removes the jobs of `QueueLoad` as soon as they are finished. */
  readonly hasJobRetention: boolean;
  /** Whether brokers advertise a Kafka listener. */
  readonly hasKafkaListener: boolean;
  /** Whether nodes have the timeouts of a server, for tests of how long a failure lasts. */
  readonly hasDefaultTimeouts?: boolean | undefined;
  /** Whether brokers have a `broker.rack`. */
  readonly hasRacks: boolean;
  /** Whether everything expires as quickly as `OutageLoad` needs it. */
  readonly hasOutages: boolean;
  /** The workload of scheduled records, which needs some settings. */
  readonly later: ScheduleLoadOptions | undefined;
  /** Undefined: the nodes have no object store. */
  readonly tiering: TieringLoadOptions | undefined;
  /** `remote.backup.secret` */
  readonly backupSecret?: string | undefined;
  /** Further settings of the brokers, each as `name=value`. They replace those of the simulator. */
  readonly brokerSettings?: readonly string[] | undefined;
  readonly constants?: NodeConstants | undefined;
  /** Whether retention and compaction follow the settings of brokers and topics. Default: both are off. */
  readonly followsDefaults?: boolean | undefined;
  /** The highest level of `metadata.version` that the nodes support. Default: the latest. */
  readonly highestLevel?: number | undefined;
  /** The configuration of each node. */
  readonly configs: Map<NodeId, BrokerConfig>;
}

/** The limits of brokers whose clients compete for memory. */
const SMALL_MEMORY = [
  'client.heap.max.bytes=8388608',
  'client.buffer.max.bytes=1048576',
  'message.max.bytes=262144',
  'socket.request.max.bytes=524288',
];

/** The variant of the simulated cluster of `seed`. */
export function clusterVariantOf(seed: number, loads: Workloads): ClusterVariant {
  // Use a separate random stream, so that the other settings of existing seeds do not change.
  const unreachableMs = [0, 400, 400][new SimPrng(seed).fork('unreachable').below(3)]!;
  const prng = new SimPrng(seed).fork('variant');
  const anyOf = (...values: readonly number[]): number => values[prng.below(values.length)]!;
  // Small, so that a short run includes segment rolls, log deletion, and snapshots in one or more pieces.
  const segmentBytes = anyOf(1024, 2 * 1024, 16 * 1024);
  const log: LogConfig = {
    ...metadataLogConfig,
    segmentBytes,
    retentionBytes: segmentBytes,
    fileDeleteDelayMs: 500,
  };
  const variant: ClusterVariant = {
    unreachableMs,
    sessionTimeoutMs: 1_000,
    log,
    limits: {
      ...simulatedLimits,
      maxCachedBytes: anyOf(1024, 8 * 1024),
      maxMessageBytes: anyOf(512, 4 * 1024, 1024 * 1024),
      maxSnapshotPieceBytes: anyOf(1024, 4 * 1024, 1024 * 1024),
    },
    snapshotEveryBytes: anyOf(1024, 2 * 1024, 16 * 1024),
    saveAfterMs: anyOf(10, 100, 1_000),
    replication: {
      // Either shorter or longer than a session. It is longer by default, so that a leader remembers a
      // follower's position for longer than the controller keeps the broker's session.
      lagTimeMaxMs: anyOf(800, 2_500),
      fetchMaxBytes: anyOf(200, 1024, 64 * 1024),
      responseMaxBytes: anyOf(400, 4 * 1024, 256 * 1024),
      windowBytes: anyOf(300, 2 * 1024, 256 * 1024),
      keepAliveMs: anyOf(50, 150),
      backoffMs: anyOf(30, 200),
      // In two of three runs, a long outage also outlasts the time for which the cleaners wait.
      purgeWaitMs: [0, 300, NO_LIMIT][new SimPrng(seed).fork('purge wait').below(3)]!,
    },
    // The batches of clients that compete for memory must fit into a segment.
    recordSegmentBytes: Math.max(anyOf(1024, 4 * 1024, 1024 * 1024), loads.clients?.memory ? 256 * 1024 : 0),
    highWatermarkMs: anyOf(50, 500),
    // Shared by all nodes, which makes comparisons cheaper.
    digester: new ImageDigester(),
    maxOpenFiles: new SimPrng(seed).fork('descriptors').below(4) === 0 ? 8 : undefined,
    hasCleanup:
      loads.upkeep !== undefined ||
      loads.outages !== undefined ||
      loads.tiering !== undefined ||
      loads.clients?.later?.hasRetention === true ||
      loads.clients?.queue?.hasRetention === true,
    hasJobRetention: loads.clients?.queue?.hasRetention === true,
    later: loads.clients?.later,
    tiering: loads.tiering,
    hasOutages: loads.outages !== undefined,
    hasRacks: loads.hasRacks === true,
    hasKafkaListener: loads.kafka !== undefined,
    brokerSettings: brokerSettingsOf(loads),
    configs: new Map(),
  };
  return loads.isLean === true ? leanVariant(variant) : variant;
}

function brokerSettingsOf({ clients, hasFullStateTrial, hasRepairTrial }: Workloads): readonly string[] {
  if (clients?.memory) return SMALL_MEMORY;
  if (hasFullStateTrial === true) return [`state.max.bytes=${TRIAL_STATE_BYTES}`];
  return hasRepairTrial === true ? [`auto.replica.repair.delay.ms=${FAULTY_REPAIR_DELAY_MS}`] : [];
}

/**
 * Nodes probe each other once per second, and roll the metadata log and save snapshots less often. Sessions
 * are shorter, so that a restarted broker returns sooner, and the next fault finds a working cluster.
 */
function leanVariant(variant: ClusterVariant): ClusterVariant {
  const { log, replication } = variant;
  return {
    ...variant,
    unreachableMs: 6_000,
    sessionTimeoutMs: 400,
    log: { ...log, segmentBytes: 4 * log.segmentBytes, retentionBytes: 4 * log.segmentBytes },
    snapshotEveryBytes: 4 * variant.snapshotEveryBytes,
    replication: { ...replication, lagTimeMaxMs: 0.4 * replication.lagTimeMaxMs, keepAliveMs: 100 },
    highWatermarkMs: 4 * variant.highWatermarkMs,
  };
}
