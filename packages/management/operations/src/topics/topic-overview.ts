// Lists topics with their size, traffic and lag.
import type {
  Admin,
  PartitionDescription,
  TopicDescription,
  UnreachableBroker,
} from '@tidemark/client/admin';
import type { TidemarkError } from '@tidemark/core';
import { topicLags } from '../groups/group-status.ts';

export interface TopicRow {
  readonly name: string;
  readonly partitionCount: number;
  readonly replicationFactor: number;
  readonly topicId: string;
  readonly internal: boolean;
  readonly leaderless: number;
  readonly underReplicated: number;
}

export function topicRow({ name, topicId, internal, partitions }: TopicDescription): TopicRow {
  return {
    name,
    partitionCount: partitions.length,
    replicationFactor: partitions[0]?.replicas.length ?? 0,
    topicId,
    internal,
    leaderless: partitions.filter(({ leaderId }) => leaderId < 0).length,
    underReplicated: partitions.filter(isUnderReplicated).length,
  };
}

function isUnderReplicated({ replicas, inSyncReplicas }: PartitionDescription): boolean {
  return inSyncReplicas.length < replicas.length;
}

export interface ListedTopic extends TopicRow {
  /** Total size of all replicas on all brokers, in bytes. */
  readonly sizeBytes: number;
  /** Number of offsets in the partitions. Compacted topics may contain fewer records. */
  readonly records: number;
  /** The largest total lag of a consumer group on this topic, or -1 without a group. */
  readonly maxGroupLag: number;
  /** Only present if that group has bindings or a filter, so that its lag may be too high. */
  readonly isLagUpperBound?: true | undefined;
  /** The group with that lag, or an empty string. */
  readonly maxLagGroup: string;
  /** Client traffic as an average over the last minute, or -1 if a leader did not respond. */
  readonly bytesInPerSecond: number;
  readonly bytesOutPerSecond: number;
  readonly recordsInPerSecond: number;
  readonly recordsOutPerSecond: number;
}

type TopicDetails = Omit<ListedTopic, keyof TopicRow>;

const NO_DETAILS: TopicDetails = {
  sizeBytes: 0,
  records: 0,
  maxGroupLag: -1,
  maxLagGroup: '',
  bytesInPerSecond: 0,
  bytesOutPerSecond: 0,
  recordsInPerSecond: 0,
  recordsOutPerSecond: 0,
};

const UNKNOWN_RATES = {
  bytesInPerSecond: -1,
  bytesOutPerSecond: -1,
  recordsInPerSecond: -1,
  recordsOutPerSecond: -1,
};

/** The maximum number of entries that a broker returns. */
const MAX_RATES = 10_000;

/**
 * Fetches sizes and traffic from all brokers that respond, and the lag of consumer groups. Without names, for
 * all topics.
 */
async function topicDetails(
  admin: Admin,
  names: readonly string[],
  timeoutMs: number,
): Promise<{
  readonly details: ReadonlyMap<string, TopicDetails>;
  readonly unreachable: readonly UnreachableBroker[];
}> {
  const details = new Map<string, TopicDetails>();
  const change = (topic: string, by: (known: TopicDetails) => Partial<TopicDetails>): void => {
    const before = details.get(topic) ?? NO_DETAILS;
    details.set(topic, { ...before, ...by(before) });
  };
  const [{ replicas }, { entries, unreachable }, { groups }] = await Promise.all([
    admin.topics.describeReplicas(names, { timeoutMs }),
    admin.cluster.describeTraffic('topics', { limit: MAX_RATES, timeoutMs }),
    admin.groups.list([], { timeoutMs }),
  ]);
  for (const { topic, ...rates } of entries) {
    change(topic, () => ({
      bytesInPerSecond: rates.bytesInPerSecond,
      bytesOutPerSecond: rates.bytesOutPerSecond,
      recordsInPerSecond: rates.recordsInPerSecond,
      recordsOutPerSecond: rates.recordsOutPerSecond,
    }));
  }
  for (const { topic, isLeader, sizeBytes, logStartOffset, highWatermark, error } of replicas) {
    if (error !== undefined) continue;
    change(topic, ({ sizeBytes: size, records }) => ({
      sizeBytes: size + Math.max(0, sizeBytes),
      records: records + (isLeader ? Math.max(0, highWatermark - logStartOffset) : 0),
    }));
  }
  const groupIds = groups.map(({ groupId }) => groupId);
  for (const { groupId, topic, lag, isUpperBound } of await topicLags(admin, groupIds)) {
    change(topic, ({ maxGroupLag }) =>
      lag > maxGroupLag ? { maxGroupLag: lag, maxLagGroup: groupId, isLagUpperBound: isUpperBound } : {},
    );
  }
  return { details, unreachable };
}

/** Without names, lists all topics. `error` belongs to the first topic that could not be described. */
export async function topicOverview(
  admin: Admin,
  names: readonly string[],
  options: { readonly internal?: boolean; readonly timeoutMs: number },
): Promise<{
  readonly rows: readonly ListedTopic[];
  readonly unreachable: readonly UnreachableBroker[];
  readonly error: TidemarkError | undefined;
}> {
  const topics = await (names.length === 0 ? admin.topics.list() : admin.topics.describeMany(names));
  const { details, unreachable } = await topicDetails(admin, names, options.timeoutMs);
  const silent = new Set(unreachable.map(({ brokerId }) => brokerId));
  const missing = topics.find(({ error }) => error !== undefined);
  const rows = topics
    .filter(
      ({ error, internal }) =>
        error === undefined && (!internal || options.internal === true || names.length > 0),
    )
    .map((topic) => {
      const row = { ...topicRow(topic), ...(details.get(topic.name) ?? NO_DETAILS) };
      const isKnown = !topic.partitions.some(({ leaderId }) => silent.has(leaderId));
      return isKnown ? row : { ...row, ...UNKNOWN_RATES };
    })
    .sort((one, other) => (one.name < other.name ? -1 : 1));
  return { rows, unreachable, error: missing?.error };
}
