// The slots of a share group's `share.max.active.records`, by partition. A leader locks a record only in a slot, and gives a slot back only after it
// has stored the end of that lock. So a partition's slots cover the locks that its next leader finds, and they stay taken until that leader reports.
//
// Contract: a request replaces everything that its partition had, so messages can be lost, repeated or late.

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
  /** Partitions without slots stay, so that their late requests are recognized. */
  readonly #holders = new Map<string, Holder>();

  constructor(stored: readonly HeldSlots[]) {
    for (const { count, ...id } of stored)
      this.#holders.set(partitionKey(id), { id, keptCount: 0, grantedCount: count });
  }

  /** Can exceed the limit after that was lowered. */
  get takenCount(): number {
    let count = 0;
    for (const { keptCount, grantedCount } of this.#holders.values()) count += keptCount + grantedCount;
    return count;
  }

  /** Must be stored before a request gets its response. */
  get stored(): readonly HeldSlots[] {
    return [...this.#holders.values()]
      .map(({ id, keptCount, grantedCount }) => ({ ...id, count: keptCount + grantedCount }))
      .filter(({ count }) => count > 0);
  }

  /** Frees all slots of the partition except `keptCount`. Returns false for a request that is not newer than the last one. */
  request({ topicId, partition, leaderEpoch, sequence }: SlotRequestId, keptCount: number): boolean {
    const id = { topicId, partition, leaderEpoch, sequence };
    const known = this.#holders.get(partitionKey(id));
    if (known !== undefined && compare(id, known.id) <= 0) return false;
    this.#holders.set(partitionKey(id), { id, keptCount, grantedCount: 0 });
    return true;
  }

  /** Lowers the `keptCount` of a request, unless another one has followed. */
  lower(id: SlotRequestId, keptCount: number): void {
    const holder = this.#holders.get(partitionKey(id));
    if (this.isLatest(id)) holder!.keptCount = Math.min(holder!.keptCount, keptCount);
  }

  /** The request must be the latest one. */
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
