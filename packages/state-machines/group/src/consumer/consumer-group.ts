// The latest state of a KIP-848 group: a consumer group or a share group. Contract: it results from the
// group's records alone. Applying a record twice has the same effect as applying it once.

import type { GroupId, InstanceId, MemberId } from '../group-ids.ts';
import type {
  ConsumerGroupRecord,
  CurrentAssignment,
  ShareGroupPartitions,
  StoredConsumer,
} from './consumer-group-record.ts';
import { NO_PARTITIONS, partitionKey, type PartitionKey, type PartitionSet } from './partition-key.ts';
import { EMPTY_ASSIGNMENT } from './reconciliation.ts';

/** The states of a consumer group, with Kafka's names. */
export type ConsumerGroupState = 'Empty' | 'Assigning' | 'Reconciling' | 'Stable';

/** The epoch of a static member that has left for a restart. */
export const STATIC_LEFT_EPOCH = -2;

const NOTHING_SHARED: ShareGroupPartitions = { initializing: [], initialized: [], deleting: [] };

export class ConsumerGroup {
  readonly groupId: GroupId;
  /**
   * Whether this is a share group, in which several members can be assigned the same partition (KIP-932). All
   * records of a group carry the same value.
   */
  isShare: boolean;
  epoch = 0;
  topicsHash = 0;
  targetEpoch = 0;
  /** When the last target was computed; 0 if there is none. */
  targetTimestampMs = 0;
  readonly members = new Map<MemberId, StoredConsumer>();
  readonly staticMembers = new Map<InstanceId, MemberId>();
  /** Map from each subscribed regular expression to the topics that match it. */
  readonly patterns = new Map<string, readonly string[]>();
  readonly #targets = new Map<MemberId, PartitionSet>();
  readonly #currents = new Map<MemberId, CurrentAssignment>();
  readonly #owners = new Map<PartitionKey, MemberId>();
  #classicCount = 0;
  #shared = NOTHING_SHARED;
  #ready: PartitionSet = NO_PARTITIONS;

  constructor(groupId: GroupId, records: Iterable<ConsumerGroupRecord> = [], isShare = false) {
    this.groupId = groupId;
    this.isShare = isShare;
    for (const record of records) this.apply(record);
  }

  apply(record: ConsumerGroupRecord): void {
    this.isShare = record.isShare === true;
    switch (record.type) {
      case 'consumerGroup':
        this.epoch = record.value?.epoch ?? 0;
        this.topicsHash = record.value?.topicsHash ?? 0;
        return;
      case 'targetEpoch':
        this.targetEpoch = record.value?.epoch ?? 0;
        this.targetTimestampMs = record.value?.timestampMs ?? 0;
        return;
      case 'topicPattern':
        setOrDelete(this.patterns, record.pattern, record.value?.topics);
        return;
      case 'targetAssignment':
        setOrDelete(this.#targets, record.memberId, record.value);
        return;
      case 'consumerMember':
        this.#setMember(record.memberId, record.value);
        return;
      case 'currentAssignment':
        this.#setCurrent(record.memberId, record.value);
        return;
      case 'sharedPartitions':
        this.#shared = record.value ?? NOTHING_SHARED;
        this.#ready = keysOf(this.#shared.initialized);
        return;
    }
  }

  /**
   * The partitions that a share group reads, by the status of their share state. Empty for consumer groups.
   */
  get shared(): ShareGroupPartitions {
    return this.#shared;
  }

  /** Whether members can get the partition: in share groups only if its share state exists. */
  isReady(partition: PartitionKey): boolean {
    return !this.isShare || this.#ready.has(partition);
  }

  #setMember(memberId: MemberId, member: StoredConsumer | undefined): void {
    const before = this.members.get(memberId);
    const instanceId = before?.instanceId;
    if (before?.classic !== undefined) this.#classicCount--;
    if (member?.classic !== undefined) this.#classicCount++;
    if (instanceId !== undefined && this.staticMembers.get(instanceId) === memberId) {
      this.staticMembers.delete(instanceId);
    }
    setOrDelete(this.members, memberId, member);
    if (member?.instanceId !== undefined) this.staticMembers.set(member.instanceId, memberId);
  }

  #setCurrent(memberId: MemberId, current: CurrentAssignment | undefined): void {
    const { assigned, revoking } = this.current(memberId);
    for (const partition of [...assigned.keys(), ...revoking.keys()]) {
      if (this.#owners.get(partition) === memberId) this.#owners.delete(partition);
    }
    setOrDelete(this.#currents, memberId, current);
    if (current === undefined) return;
    for (const partition of current.assigned.keys()) this.#owners.set(partition, memberId);
    for (const partition of current.revoking.keys()) this.#owners.set(partition, memberId);
  }

  current(memberId: MemberId): CurrentAssignment {
    return this.#currents.get(memberId) ?? EMPTY_ASSIGNMENT;
  }

  target(memberId: MemberId): PartitionSet {
    return this.#targets.get(memberId) ?? NO_PARTITIONS;
  }

  /** Whether no member has the partition, except this one. Always true in share groups. */
  isFreeFor(memberId: MemberId, partition: PartitionKey): boolean {
    if (this.isShare) return true;
    const owner = this.#owners.get(partition);
    return owner === undefined || owner === memberId;
  }

  get state(): ConsumerGroupState {
    if (this.members.size === 0) return 'Empty';
    // As in Kafka, a share group with members is always stable, because members need not revoke partitions
    // before other members receive them.
    if (this.isShare) return 'Stable';
    if (this.epoch > this.targetEpoch) return 'Assigning';
    for (const memberId of this.members.keys()) if (!this.hasTarget(memberId)) return 'Reconciling';
    return 'Stable';
  }

  /** Whether the group has members, all of which use the classic protocol. */
  get isClassicOnly(): boolean {
    return this.members.size > 0 && this.#classicCount === this.members.size;
  }

  /**
   * A member of a share group keeps its epoch while its partitions stay the same. Otherwise each join would
   * cost a record and a heartbeat for every other member.
   */
  hasTarget(memberId: MemberId): boolean {
    const { epoch, state, assigned } = this.current(memberId);
    if (state !== 'stable') return false;
    if (epoch === this.targetEpoch) return true;
    if (!this.isShare || epoch === EMPTY_ASSIGNMENT.epoch) return false;
    const target = this.target(memberId);
    return assigned.size === target.size && [...target].every((partition) => assigned.has(partition));
  }

  topicsOf({ topics, pattern }: Pick<StoredConsumer, 'topics' | 'pattern'>): ReadonlySet<string> {
    return new Set([...topics, ...(pattern === undefined ? [] : (this.patterns.get(pattern) ?? []))]);
  }

  subscribedTopics(): ReadonlySet<string> {
    const topics = new Set<string>();
    for (const member of this.members.values()) {
      for (const topic of this.topicsOf(member)) topics.add(topic);
    }
    return topics;
  }
}

function keysOf(topics: ShareGroupPartitions['initialized']): PartitionSet {
  return new Set(
    topics.flatMap(({ topicId, partitions }) =>
      partitions.map((partition) => partitionKey(topicId, partition)),
    ),
  );
}

function setOrDelete<K, V>(map: Map<K, V>, key: K, value: V | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}
