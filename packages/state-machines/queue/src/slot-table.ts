// Divides a share group's limit on active records (`share.max.active.records`) among its partitions. A slot
// is the permission to lock one record.
//
// A leader returns a slot only after it has persisted the end of the lock. So a partition's slots always
// cover the locks that its next leader will load, and they stay taken until that leader reports.
//
// Each request states the partition's absolute number of slots, so lost, repeated and late messages do no
// harm.

/** Identifies a request of a partition's leader. */
export interface SlotRequestId {
  readonly topicId: string;
  readonly partition: number;
  readonly leaderEpoch: number;
  /** Rises with each request of a leader. */
  readonly sequence: number;
}

/** The slots of a partition, and its latest request. */
export interface HeldSlots extends SlotRequestId {
  readonly count: number;
}

interface Holder {
  readonly id: SlotRequestId;
  keptCount: number;
  grantedCount: number;
}

const partitionKey = ({ topicId, partition }: SlotRequestId): string => `${topicId}:${partition}`;

const compare = (one: SlotRequestId, other: SlotRequestId): number =>
  one.leaderEpoch - other.leaderEpoch || one.sequence - other.sequence;

export class SlotTable {
  /**
   * Map from partition to its slots and latest request. An entry stays even with no slots, so that outdated
   * requests are still recognized.
   */
  readonly #holders = new Map<string, Holder>();

  constructor(stored: readonly HeldSlots[]) {
    for (const { count, ...id } of stored)
      this.#holders.set(partitionKey(id), { id, keptCount: 0, grantedCount: count });
  }

  /**
   * The number of slots that all partitions hold together. It can exceed the group's limit after the limit
   * was lowered.
   */
  get takenCount(): number {
    let count = 0;
    for (const { keptCount, grantedCount } of this.#holders.values()) count += keptCount + grantedCount;
    return count;
  }

  /**
   * The table in its stored form. The coordinator must persist it before responding to a request for slots.
   */
  get stored(): readonly HeldSlots[] {
    return [...this.#holders.values()]
      .map(({ id, keptCount, grantedCount }) => ({ ...id, count: keptCount + grantedCount }))
      .filter(({ count }) => count > 0);
  }

  /**
   * Frees all slots of the partition except `keptCount`. Returns false for a request that is not newer than
   * the last one.
   */
  request({ topicId, partition, leaderEpoch, sequence }: SlotRequestId, keptCount: number): boolean {
    const id = { topicId, partition, leaderEpoch, sequence };
    const known = this.#holders.get(partitionKey(id));
    if (known !== undefined && compare(id, known.id) <= 0) return false;
    this.#holders.set(partitionKey(id), { id, keptCount, grantedCount: 0 });
    return true;
  }

  /**
   * Lowers the number of slots that the partition keeps. Does nothing unless `id` is the partition's latest
   * request.
   */
  lower(id: SlotRequestId, keptCount: number): void {
    const holder = this.#holders.get(partitionKey(id));
    if (this.isLatest(id)) holder!.keptCount = Math.min(holder!.keptCount, keptCount);
  }

  /** Gives `count` more slots to the partition. `id` must be the partition's latest request. */
  grant(id: SlotRequestId, count: number): void {
    this.#holders.get(partitionKey(id))!.grantedCount += count;
  }

  isLatest(id: SlotRequestId): boolean {
    const holder = this.#holders.get(partitionKey(id));
    return holder !== undefined && compare(id, holder.id) === 0;
  }

  /** Frees the slots of topics that do not exist. */
  deleteMissing(exists: (topicId: string) => boolean): void {
    for (const [key, { id }] of this.#holders) if (!exists(id.topicId)) this.#holders.delete(key);
  }
}
