// Parses, creates and throttles reassignments in Kafka's file format. Pure functions. Throttles follow
// Kafka's ReassignPartitionsCommand: existing replicas are throttled as leaders, because any of them can
// become leader and send data. New replicas are throttled as followers. Existing followers that are catching
// up are not throttled.
import type { PlannedPartition } from '@tidemark/controller';
import { hostLookup, type HostLookup } from '@tidemark/core';
import { OperationError } from '../operation-error.ts';
import { formatPartition } from '../partitions/partition-names.ts';

export type { PlannedPartition };

/** The current state of a partition. `addingReplicas` are the replicas that an ongoing reassignment adds. */
export interface PartitionPlacement extends PlannedPartition {
  readonly addingReplicas: readonly number[];
}

export interface MoveThrottle {
  /** Brokers that send or receive data, in ascending order. */
  readonly brokerIds: readonly number[];
  /** Entries of leader.replication.throttled.replicas by topic. */
  readonly leaders: ReadonlyMap<string, readonly string[]>;
  /** Entries of follower.replication.throttled.replicas by topic. */
  readonly followers: ReadonlyMap<string, readonly string[]>;
}

/** Replicas of a partition after all moves in progress are complete. */
export const targetReplicas = ({
  replicas,
  removingReplicas,
}: {
  readonly replicas: readonly number[];
  readonly removingReplicas: readonly number[];
}): readonly number[] => replicas.filter((id) => !removingReplicas.includes(id));

/** Replication factor of a topic after all moves in progress are complete. */
export const replicationFactorOf = (partitions: readonly Parameters<typeof targetReplicas>[0][]): number =>
  Math.max(...partitions.map((partition) => targetReplicas(partition).length));

const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;

/**
 * `source` is the file name for error messages. The only accepted value in `log_dirs` is "any", because a
 * node has one log folder.
 */
export function parseReassignment(text: string, source: string): readonly PlannedPartition[] {
  const reject = (cause: string): OperationError =>
    new OperationError({ type: 'invalid-reassignment' }, `${source} is not a reassignment file: ${cause}`);
  let document: unknown;
  try {
    document = JSON.parse(text);
  } catch (error) {
    throw reject(error instanceof Error ? error.message : String(error));
  }
  const { version, partitions } = (document ?? {}) as { version?: unknown; partitions?: unknown };
  if (version !== 1) throw reject('its version is not 1');
  if (!Array.isArray(partitions) || partitions.length === 0) throw reject('it contains no partitions');
  const seen = new Set<string>();
  return partitions.map((each: unknown, at): PlannedPartition => {
    const { topic, partition, replicas, log_dirs } = (each ?? {}) as Record<string, unknown>;
    if (typeof topic !== 'string' || !isCount(partition)) {
      throw reject(`entry ${at + 1} has no topic and partition`);
    }
    const name = formatPartition({ topic, partition });
    if (seen.has(name)) throw reject(`${name} is listed twice`);
    seen.add(name);
    if (!Array.isArray(replicas) || replicas.length === 0 || !replicas.every(isCount)) {
      throw reject(`the replicas of ${name} are not broker IDs`);
    }
    if (new Set(replicas).size < replicas.length) throw reject(`${name} has a broker twice`);
    if (Array.isArray(log_dirs) && log_dirs.some((folder) => folder !== 'any')) {
      throw reject(`${name} names a log directory, but a node has only one: use "any"`);
    }
    return { topic, partition, replicas };
  });
}

/** Returns the content of a file that `parseReassignment` can read. */
export function reassignmentFile(partitions: readonly PlannedPartition[]) {
  return {
    version: 1,
    partitions: partitions.map(({ topic, partition, replicas }) => ({ topic, partition, replicas })),
  };
}

/**
 * Assigns all replicas to the given brokers with as few moves as possible. Replicas on these brokers stay.
 * The others go to the broker with the fewest replicas. Throws if there are fewer brokers or hosts than
 * replicas of a partition.
 */
export function proposeReassignment(
  partitions: readonly PlannedPartition[],
  brokerIds: readonly number[],
  hostOf: HostLookup = hostLookup([]),
): readonly PlannedPartition[] {
  const hosts = new Set(brokerIds.map(hostOf)).size;
  const load = new Map(brokerIds.map((id) => [id, 0]));
  const add = (id: number): void => void load.set(id, (load.get(id) ?? 0) + 1);
  for (const { replicas } of partitions) for (const id of replicas) if (load.has(id)) add(id);
  return partitions.map(({ topic, partition, replicas }) => {
    if (hosts < replicas.length) {
      const named = hosts < brokerIds.length ? `brokers of ${hosts} hosts` : `${hosts} brokers`;
      throw new OperationError(
        { type: 'too-few-brokers' },
        `${formatPartition({ topic, partition })} has ${replicas.length} replicas, and only ${named} are named`,
      );
    }
    const taken = new Set(replicas.filter((id) => load.has(id)).map(hostOf));
    const target = replicas.map((id) => {
      if (load.has(id)) return id;
      let best: number | undefined;
      for (const [candidate, count] of load) {
        if (taken.has(hostOf(candidate))) continue;
        if (best === undefined || count < load.get(best)!) best = candidate;
      }
      taken.add(hostOf(best!));
      add(best!);
      return best!;
    });
    return { topic, partition, replicas: target };
  });
}

export function planMoveThrottle(
  current: readonly PartitionPlacement[],
  planned: readonly PlannedPartition[],
): MoveThrottle {
  const placements = new Map(current.map((each) => [formatPartition(each), each]));
  const brokers = new Set<number>();
  const leaders = new Map<string, string[]>();
  const followers = new Map<string, string[]>();
  const note = (map: Map<string, string[]>, topic: string, member: string): void => {
    const members = map.get(topic);
    if (members === undefined) map.set(topic, [member]);
    else members.push(member);
  };
  for (const { topic, partition, replicas } of planned) {
    const placement = placements.get(formatPartition({ topic, partition }));
    const sources = placement?.replicas.filter((id) => !placement.addingReplicas.includes(id)) ?? [];
    const coming = replicas.filter((id) => !sources.includes(id));
    if (coming.length === 0) continue;
    for (const id of sources) note(leaders, topic, `${partition}:${id}`);
    for (const id of coming) note(followers, topic, `${partition}:${id}`);
    for (const id of [...sources, ...coming]) brokers.add(id);
  }
  return { brokerIds: [...brokers].sort((a, b) => a - b), leaders, followers };
}

/**
 * Adds entries to a topic's list. Ongoing reassignments keep their throttle, and `*` already covers all
 * replicas.
 */
export function mergeThrottledReplicas(before: string, added: readonly string[]): string {
  if (before === '*') return before;
  return [...new Set([...before.split(',').filter((member) => member !== ''), ...added])].join(',');
}
