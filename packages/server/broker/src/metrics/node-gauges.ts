// Gauges for this node only: readiness, replicas, memory and disk space.

import { ClusterClock, type DiskStatus } from '@tidemark/node';
import type { ReplicaDescription } from '@tidemark/replica';
import type { ProcessContext } from '../grpc/grpc-context.ts';
import type { ListenerMemoryPools } from '../listeners/listeners.ts';
import type { Readiness } from '../listeners/readiness.ts';
import { NodeClock } from '../process/node-clock.ts';
import { addClientMemoryGauges } from './client-memory-gauges.ts';
import { addDiskGauges } from './disk-gauges.ts';
import { singleSample, type AddGauge } from './gauge.ts';
import { followerLag } from './partition-metrics.ts';

/**
 * A transaction counts as late when it exceeds `transaction.max.timeout.ms` by this much, as in Kafka's
 * PartitionsWithLateTransactionsCount.
 */
const LATE_TRANSACTION_MS = 5 * 60_000;

export interface NodeGaugeSources {
  readonly context: ProcessContext;
  readonly readiness: Readiness;
  readonly connections: () => number;
  readonly received: ListenerMemoryPools;
  readonly disk: DiskStatus;
  /** Absolute path of `log.dirs`. */
  readonly folder: string;
}

/** `described` returns the replicas as the current scrape has found them. */
export function addNodeGauges(
  add: AddGauge,
  sources: NodeGaugeSources,
  described: () => readonly ReplicaDescription[],
): void {
  const { context, readiness, connections, disk, folder, received } = sources;
  const { version, clusterId, self } = context;
  add(
    'tidemark_build_info',
    'Version of the process. The value is always 1.',
    ['version', 'node_version', 'cluster_id', 'node_id'],
    () => [
      { labels: { version, node_version: process.version, cluster_id: clusterId, node_id: self }, value: 1 },
    ],
  );
  add('tidemark_ready', '1 if /readyz reports ready, otherwise 0.', [], () =>
    singleSample(readiness.ready ? 1 : 0),
  );
  add('tidemark_connections', 'Number of open connections from clients and other nodes.', [], () =>
    singleSample(connections()),
  );
  const hostClock = context.clock instanceof ClusterClock ? context.clock.host : undefined;
  add('tidemark_timers', 'Number of timers that are set, such as those of requests and sessions.', [], () =>
    hostClock instanceof NodeClock ? singleSample(hostClock.timerCount) : [],
  );
  add(
    'tidemark_peer_bytes_arriving',
    'Size of the messages from other nodes that are still being received.',
    [],
    () => singleSample(received.PEER.usedBytes),
  );
  add(
    'tidemark_peer_connections_abandoned',
    'Number of connections from other nodes closed since the start because their incomplete messages exceeded the memory for them.',
    [],
    () => singleSample(received.PEER.abandonedCount),
  );
  addClientMemoryGauges(add, context);
  addDiskGauges(add, disk, folder);
  if (context.replicas !== undefined) addReplicaGauges(add, context.replicas, context, described);
}

function addReplicaGauges(
  add: AddGauge,
  replicas: NonNullable<ProcessContext['replicas']>,
  { clock, config }: ProcessContext,
  all: () => readonly ReplicaDescription[],
): void {
  add('tidemark_hosted_partitions', 'Number of replicas on this node.', [], () => singleSample(all().length));
  add('tidemark_leader_partitions', 'Number of partitions that this node leads.', [], () =>
    singleSample(all().filter(({ isLeader }) => isLeader).length),
  );
  add(
    'tidemark_damaged_replicas',
    'Number of replicas on this node with a damaged batch that is not repaired yet.',
    [],
    () => singleSample(all().filter(({ damage }) => damage !== undefined).length),
  );
  add(
    'tidemark_log_cleaner_delayed_batches',
    'Number of batches with expired tombstones or transaction markers that the latest cleaning of each log kept for a replica that is out of sync.',
    [],
    () => singleSample(all().reduce((sum, each) => sum + each.delayedPurges, 0)),
  );
  add('tidemark_log_size_bytes', 'Total size of the replicas on this node.', [], () =>
    singleSample(all().reduce((sum, each) => sum + each.sizeBytes, 0)),
  );
  add('tidemark_log_segments', 'Number of log segments on this node.', [], () =>
    singleSample(all().reduce((sum, each) => sum + each.segmentCount, 0)),
  );
  add(
    'tidemark_max_follower_lag_records',
    'Maximum lag of a follower behind this leader, over all partitions.',
    [],
    () => singleSample(all().reduce((most, each) => Math.max(most, followerLag(each)), 0)),
  );
  add(
    'tidemark_partitions_with_late_transactions',
    'Number of led partitions whose oldest transaction has had no records for transaction.max.timeout.ms plus 5 minutes, although it should have timed out. Their last stable offset does not advance.',
    [],
    () => {
      const lateMs = clock.wallMs() - config.get('transaction.max.timeout.ms') - LATE_TRANSACTION_MS;
      return singleSample(
        all().filter((each) => each.isLeader && (each.oldestTransactionMs ?? Infinity) < lateMs).length,
      );
    },
  );
  add('tidemark_waiting_fetches', 'Number of fetches that wait for new records.', [], () =>
    singleSample(replicas.waitingFetches),
  );
  add('tidemark_log_tail_bytes', 'Size of the newest batches in memory.', [], () =>
    singleSample(replicas.logMemory.tailBytes),
  );
  add('tidemark_log_pending_bytes', 'Size of appended batches that are not yet written to disk.', [], () =>
    singleSample(replicas.logMemory.pendingBytes),
  );
}
