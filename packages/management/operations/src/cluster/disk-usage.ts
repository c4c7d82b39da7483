// Disk usage by broker and by topic.
import type {
  Admin,
  LogDirsDescription,
  ReplicasDescription,
  UnreachableBroker,
} from '@tidemark/client/admin';

export interface BrokerDisk {
  readonly id: number;
  /** Size of all replicas on the broker, or -1 if it did not respond. */
  readonly sizeBytes: number;
  /** Free space and size of the file system with the log directory, or -1 if unknown. */
  readonly usableBytes: number;
  readonly totalBytes: number;
  /** The log directory, or an empty string if unknown. */
  readonly path: string;
}

export interface TopicSize {
  readonly name: string;
  /** Size of all replicas, as in `topic list`. */
  readonly sizeBytes: number;
  /** Ordered by broker id. */
  readonly brokers: readonly TopicOnBroker[];
}

interface TopicOnBroker {
  readonly id: number;
  readonly replicaCount: number;
  readonly sizeBytes: number;
}

/** Free space in percent, rounded down. Undefined if unknown. */
export const freeDiskPercent = ({ usableBytes, totalBytes }: BrokerDisk): number | undefined =>
  totalBytes > 0 ? Math.floor((100 * usableBytes) / totalBytes) : undefined;

/** Sorts the fullest disks first and unknown ones last. */
export function brokerDisks(
  { replicas, unreachable }: ReplicasDescription,
  { logDirs }: LogDirsDescription,
): readonly BrokerDisk[] {
  const sizes = new Map<number, number>(logDirs.map(({ brokerId }) => [brokerId, 0]));
  for (const { brokerId, sizeBytes } of replicas) {
    sizes.set(brokerId, (sizes.get(brokerId) ?? 0) + Math.max(0, sizeBytes));
  }
  // Leaders also report their followers, but not the followers' sizes.
  for (const { brokerId } of unreachable) sizes.set(brokerId, -1);
  const dirs = new Map(logDirs.map((dir) => [dir.brokerId, dir]));
  return Array.from(sizes, ([id, sizeBytes]) => {
    const { usableBytes = -1, totalBytes = -1, path = '' } = dirs.get(id) ?? {};
    return { id, sizeBytes, usableBytes, totalBytes, path };
  }).sort(
    (one, other) => (freeDiskPercent(one) ?? 101) - (freeDiskPercent(other) ?? 101) || one.id - other.id,
  );
}

/** Sorts the largest topics first. */
function topicSizes({ replicas }: Pick<ReplicasDescription, 'replicas'>): readonly TopicSize[] {
  const topics = new Map<string, Map<number, TopicOnBroker>>();
  for (const { topic, brokerId: id, sizeBytes, error } of replicas) {
    if (error !== undefined || sizeBytes < 0) continue;
    const brokers = topics.get(topic) ?? new Map<number, TopicOnBroker>();
    topics.set(topic, brokers);
    const known = brokers.get(id) ?? { id, replicaCount: 0, sizeBytes: 0 };
    brokers.set(id, {
      id,
      replicaCount: known.replicaCount + 1,
      sizeBytes: known.sizeBytes + sizeBytes,
    });
  }
  return Array.from(topics, ([name, brokers]) => ({
    name,
    sizeBytes: [...brokers.values()].reduce((sum, each) => sum + each.sizeBytes, 0),
    brokers: [...brokers.values()].sort((one, other) => one.id - other.id),
  })).sort((one, other) => other.sizeBytes - one.sizeBytes || (one.name < other.name ? -1 : 1));
}

export async function diskOverview(
  admin: Admin,
  timeoutMs: number,
): Promise<{
  readonly brokers: readonly BrokerDisk[];
  readonly topics: readonly TopicSize[];
  readonly unreachable: readonly UnreachableBroker[];
}> {
  const [described, dirs] = await Promise.all([
    admin.topics.describeReplicas([], { timeoutMs }),
    admin.cluster.describeLogDirs({ timeoutMs }),
  ]);
  return {
    brokers: brokerDisks(described, dirs),
    topics: topicSizes(described),
    unreachable: described.unreachable,
  };
}
