// Offsets that a transaction has committed while it is open (KIP-98). They become the offsets of the group
// when the transaction commits, and are dropped when it aborts.
//
// Contract: the offset that was sent last counts. A commit, with or without a transaction, and a deletion
// remove the pending offsets that were sent before. Their order is that of their records, so it survives
// compaction and a change of coordinator.

import { type PartitionIndex, TimelineMap, type TopicPartition } from '@tidemark/core';
import type { GroupId } from './group-ids.ts';
import type { GroupRecord, PendingOffset, PendingOffsetRecord } from './group-record.ts';
import { offsetBytes } from './group-sizes.ts';
import { offsetKey, parseOffsetKey } from './offset-key.ts';

interface Entry {
  readonly value: PendingOffset;
  /** The offset of its record. */
  readonly logOffset: number;
}

export class PendingOffsets {
  /** The pending offsets, keyed by group, and then by producer and partition. */
  readonly #offsets = new TimelineMap<Entry>(({ value }, key) => 208 + offsetBytes(value.offset, key));
  readonly #groups = new Set<GroupId>();

  /**
   * Whether the group had offsets in a transaction since this state was loaded, or in a record that
   * compaction had not removed by then.
   */
  isUsedBy(groupId: GroupId): boolean {
    return this.#groups.has(groupId);
  }

  get sizeBytes(): number {
    return this.#offsets.sizeBytes;
  }

  has(groupId: GroupId): boolean {
    return this.#offsets.latest(groupId).size > 0;
  }

  /** The group was deleted, or its only offsets were pending ones that were dropped. */
  forget(groupId: GroupId): void {
    this.#groups.delete(groupId);
  }

  replay({ groupId, producerId, value, ...key }: PendingOffsetRecord, offset: number): void {
    this.#groups.add(groupId);
    this.#offsets.set(
      offset,
      groupId,
      `${producerId}:${offsetKey(key)}`,
      value && { value, logOffset: offset },
    );
  }

  commit(highWatermark: number): void {
    this.#offsets.commit(highWatermark);
  }

  /** Returns the affected groups. */
  revertTo(endOffset: number): ReadonlySet<GroupId> {
    return this.#offsets.revertTo(endOffset) as ReadonlySet<GroupId>;
  }

  get hasUncommitted(): boolean {
    return this.#offsets.hasPending;
  }

  /** Partitions of the group whose offset may change when a transaction ends. */
  partitions(groupId: GroupId): ReadonlySet<string> {
    // A transaction that has ended is only settled when its end is committed.
    const keys = [...this.#offsets.latest(groupId).keys(), ...this.#offsets.committed(groupId).keys()];
    return new Set(keys.map((key) => parseKey(key).place));
  }

  /** Partitions of the group for which another producer has a pending offset in the latest state. */
  partitionsExcept(groupId: GroupId, producerId: number | undefined): ReadonlySet<string> {
    const keys = [...this.#offsets.latest(groupId).keys()].map(parseKey);
    return new Set(keys.filter((key) => key.producerId !== producerId).map(({ place }) => place));
  }

  /**
   * Tombstones for the pending offsets of a partition, or of the whole group, as far as they are below
   * `endOffset`.
   */
  tombstones(groupId: GroupId, key?: TopicPartition, endOffset = Infinity): readonly PendingOffsetRecord[] {
    const wanted = key === undefined ? undefined : offsetKey(key);
    return [...this.#offsets.latest(groupId)]
      .filter(([, { value }]) => value.offset.offset < endOffset)
      .map(([name]) => parseKey(name))
      .filter((pending) => wanted === undefined || pending.place === wanted)
      .map(({ producerId, place: key }) => tombstone(groupId, producerId, key));
  }

  /** Tombstones for the pending offsets of a topic, in all groups. */
  topicTombstones(matches: (topic: string, value: PendingOffset) => boolean): readonly PendingOffsetRecord[] {
    return this.#all()
      .filter(({ place, value }) => matches(parseOffsetKey(place).topic, value))
      .map(({ groupId, producerId, place }) => tombstone(groupId, producerId, place));
  }

  /**
   * Returns the records that commit or drop the pending offsets of a transaction. If they would exceed about
   * `maxBytes`, only some are returned, and `isDone` is false.
   *
   * There is always at least one record, so that the response waits for a commit in the log. Finding no
   * pending offsets proves nothing: the records of an earlier attempt may not be committed yet, and a
   * replaced coordinator may not know the offsets.
   */
  end(
    producerId: number,
    matches: (value: PendingOffset) => boolean,
    commit: boolean,
    maxBytes: number,
  ): { readonly records: readonly GroupRecord[]; readonly isDone: boolean } {
    const records: GroupRecord[] = [];
    let bytes = 0;
    const all = this.#all();
    const others = new Map<string, typeof all>();
    for (const entry of all) {
      if (!commit || entry.producerId === producerId) continue;
      const key = `${entry.place} ${entry.groupId}`;
      const entries = others.get(key) ?? [];
      entries.push(entry);
      others.set(key, entries);
    }
    const isFull = (moreBytes: number): boolean => (bytes += moreBytes) > maxBytes && records.length > 0;
    for (const { groupId, producerId: id, place, value, logOffset } of all) {
      if (id !== producerId || !matches(value)) continue;
      const keyBytes = RECORD_BYTES + MAX_UNIT_BYTES * groupId.length + place.length;
      // First remove the older pending offsets of other producers for this partition. If the work is split
      // over several calls, a later call finds them only while this producer's offset is still pending.
      for (const other of others.get(`${place} ${groupId}`) ?? []) {
        if (other.logOffset > logOffset) continue;
        if (isFull(keyBytes)) return { records, isDone: false };
        records.push(tombstone(groupId, other.producerId, place));
      }
      if (isFull(2 * (keyBytes + MAX_UNIT_BYTES * value.offset.metadata.length)))
        return { records, isDone: false };
      if (commit) records.push({ type: 'offset', groupId, ...parseOffsetKey(place), value: value.offset });
      records.push(tombstone(groupId, producerId, place));
    }
    if (records.length === 0) records.push(tombstone(NO_GROUP, producerId, NO_PLACE));
    return { records, isDone: true };
  }

  #all() {
    return [...this.#offsets.latestOwners()].flatMap((groupId) =>
      [...this.#offsets.latest(groupId)].map(([key, entry]) => ({
        ...parseKey(key),
        groupId: groupId as GroupId,
        ...entry,
      })),
    );
  }
}

/** Upper bound for a record without its strings. */
const RECORD_BYTES = 128;
const MAX_UNIT_BYTES = 3;
/** No offset has this key, so its tombstone changes nothing. */
const NO_GROUP = '' as GroupId;
const NO_PLACE = offsetKey({ topic: '', partition: 0 as PartitionIndex });

function parseKey(key: string): { readonly producerId: number; readonly place: string } {
  const colon = key.indexOf(':');
  return { producerId: Number(key.slice(0, colon)), place: key.slice(colon + 1) };
}

const tombstone = (groupId: GroupId, producerId: number, key: string): PendingOffsetRecord => ({
  type: 'pendingOffset',
  groupId,
  producerId,
  ...parseOffsetKey(key),
  value: undefined,
});
