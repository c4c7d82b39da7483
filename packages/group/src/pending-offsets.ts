// Offsets that a transaction has committed while it is open (KIP-98). They become the offsets of the group when the transaction commits, and
// are dropped when it aborts.
//
// Contract: an offset that is committed or deleted without a transaction replaces pending ones, because the later change counts.

import { Timeline, type PartitionIndex } from '@tidemark/core';
import type { GroupId } from './group-ids.ts';
import type { GroupRecord, PendingOffset, PendingOffsetRecord } from './group-record.ts';
import type { TopicPartition } from './group-request.ts';
import { offsetKey, parseOffsetKey } from './offset-key.ts';

export class PendingOffsets {
  /** By group, then by producer and partition. */
  readonly #offsets = new Timeline<PendingOffset>();
  readonly #groups = new Set<GroupId>();

  /** Whether the group had offsets in a transaction since this state was loaded, or in a record that compaction had not removed by then. */
  isUsedBy(groupId: GroupId): boolean {
    return this.#groups.has(groupId);
  }

  /** The group was deleted. */
  forget(groupId: GroupId): void {
    this.#groups.delete(groupId);
  }

  replay({ groupId, producerId, value, ...place }: PendingOffsetRecord, offset: number): void {
    this.#groups.add(groupId);
    this.#offsets.set(offset, groupId, `${producerId}:${offsetKey(place)}`, value);
  }

  commit(highWatermark: number): void {
    this.#offsets.commit(highWatermark);
  }

  revertTo(endOffset: number): void {
    this.#offsets.revertTo(endOffset);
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

  /** Tombstones for the pending offsets of a partition, or of the whole group. */
  tombstones(groupId: GroupId, place?: TopicPartition): readonly PendingOffsetRecord[] {
    const wanted = place === undefined ? undefined : offsetKey(place);
    return [...this.#offsets.latest(groupId).keys()]
      .map(parseKey)
      .filter((pending) => wanted === undefined || pending.place === wanted)
      .map(({ producerId, place: key }) => tombstone(groupId, producerId, key));
  }

  /** Tombstones for the pending offsets of a topic, in all groups. */
  topicTombstones(isMeant: (topic: string, value: PendingOffset) => boolean): readonly PendingOffsetRecord[] {
    return this.#all()
      .filter(({ place, value }) => isMeant(parseOffsetKey(place).topic, value))
      .map(({ groupId, producerId, place }) => tombstone(groupId, producerId, place));
  }

  /**
   * Ends a transaction: the records for its offsets, or for some of them if all have more than about `maxBytes`. There is always a record, so
   * that the response waits for a commit. An earlier end may not be committed yet, and a replaced coordinator may not know the offsets.
   */
  end(
    producerId: number,
    isMeant: (value: PendingOffset) => boolean,
    commit: boolean,
    maxBytes: number,
  ): { readonly records: readonly GroupRecord[]; readonly isDone: boolean } {
    const records: GroupRecord[] = [];
    let bytes = 0;
    for (const { groupId, producerId: id, place, value } of this.#all()) {
      if (id !== producerId || !isMeant(value)) continue;
      bytes +=
        2 * (RECORD_BYTES + MAX_UNIT_BYTES * (groupId.length + value.offset.metadata.length) + place.length);
      if (records.length > 0 && bytes > maxBytes) return { records, isDone: false };
      if (commit) records.push({ type: 'offset', groupId, ...parseOffsetKey(place), value: value.offset });
      records.push(tombstone(groupId, producerId, place));
    }
    if (records.length === 0) records.push(tombstone(NO_GROUP, producerId, NO_PLACE));
    return { records, isDone: true };
  }

  #all() {
    return [...this.#offsets.latestOwners()].flatMap((groupId) =>
      [...this.#offsets.latest(groupId)].map(([key, value]) => ({
        ...parseKey(key),
        groupId: groupId as GroupId,
        value,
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

const tombstone = (groupId: GroupId, producerId: number, place: string): PendingOffsetRecord => ({
  ...{ type: 'pendingOffset', groupId, producerId, ...parseOffsetKey(place), value: undefined },
});
