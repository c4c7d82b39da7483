// Remembers the records that a resumed consumer received on an earlier stream. An entry stays here until the
// new stream takes it over into the partition's ledger or reports it as acknowledged or lost.

import type { RecordDelivery } from '@tidemark/api';
import { logService } from '@tidemark/grpc';
import type { PendingResponse } from './delivery-responses.ts';
import type { PartitionRef, ReadingClient } from './reading-client.ts';

export interface EarlierDelivery extends RecordDelivery {
  readonly isAcknowledged: boolean;
  /** The responses that the record is a part of. Without any, it is answered with its own ID. */
  readonly responses: readonly PendingResponse[];
}

interface PartitionId {
  readonly topicId: string;
  readonly partition: number;
}

export const partitionIdKey = ({ topicId, partition }: PartitionId): string => `${topicId}:${partition}`;

export class EarlierDeliveries {
  /** Map from partition (see `partitionIdKey`) to a map from offset to delivery. */
  readonly #partitions = new Map<string, Map<number, EarlierDelivery>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(delivery: RecordDelivery, isAcknowledged: boolean, responses: readonly PendingResponse[]): void {
    const key = partitionIdKey(delivery);
    const byOffset = this.#partitions.get(key) ?? new Map<number, EarlierDelivery>();
    if (!byOffset.has(delivery.offset)) this.#size += 1;
    this.#partitions.set(key, byOffset.set(delivery.offset, { ...delivery, isAcknowledged, responses }));
  }

  has(id: RecordDelivery): boolean {
    return this.#partitions.get(partitionIdKey(id))?.has(id.offset) === true;
  }

  /** Returns the deliveries of a partition in the order of their offsets. */
  list(at: PartitionId): EarlierDelivery[] {
    if (this.#size === 0) return [];
    const deliveries = [...(this.#partitions.get(partitionIdKey(at))?.values() ?? [])];
    return deliveries.sort((one, other) => one.offset - other.offset);
  }

  /**
   * Returns the unbroken run of deliveries that starts at the committed offset. The run stops at the first
   * missing record, which occurs for example when an operator has rewound the group. All records from there
   * on are delivered again, so that the client sees them in order.
   */
  contiguous(at: PartitionId, committedOffset: number): EarlierDelivery[] {
    const open = this.list(at).filter(({ offset }) => offset >= committedOffset);
    const hole = open.findIndex(
      ({ fromOffset }, index) => fromOffset > (index === 0 ? committedOffset : open[index - 1]!.offset + 1),
    );
    return hole < 0 ? open : open.slice(0, hole);
  }

  take(at: PartitionId, offset: number): EarlierDelivery | undefined {
    const byOffset = this.#size === 0 ? undefined : this.#partitions.get(partitionIdKey(at));
    const found = byOffset?.get(offset);
    if (byOffset?.delete(offset) === true) this.#size -= 1;
    return found;
  }

  takePartition(at: PartitionId): EarlierDelivery[] {
    const taken = this.list(at);
    this.#partitions.delete(partitionIdKey(at));
    this.#size -= taken.length;
    return taken;
  }

  /** Removes and returns the deliveries of the partitions whose key matches. */
  takeAll(matches: (key: string) => boolean): EarlierDelivery[] {
    const taken = [...this.#partitions].filter(([key]) => matches(key));
    for (const [key, { size }] of taken) {
      this.#partitions.delete(key);
      this.#size -= size;
    }
    return taken.flatMap(([, byOffset]) => [...byOffset.values()]);
  }
}

/**
 * Asks the leader which of the delivered records are still in the log, and returns their deliveries. After a
 * restore or an unclean election, the same offsets can belong to different records.
 */
export async function stillInLog(
  client: ReadingClient,
  at: PartitionRef,
  deliveries: readonly EarlierDelivery[],
): Promise<readonly EarlierDelivery[]> {
  const leaderEpoch = deliveries.at(-1)?.leaderEpoch;
  if (leaderEpoch === undefined) return deliveries;
  const { topicId, partition } = at;
  const [end] = await client.calls.callLeaders(
    [at],
    logService.OffsetForLeaderEpoch,
    ([led]) => ({ partitions: [{ topicId, partition, leaderEpoch, currentLeaderEpoch: led!.leaderEpoch }] }),
    client,
  );
  const gone = deliveries.findIndex(
    (each) => each.offset >= end!.endOffset || each.leaderEpoch > end!.leaderEpoch,
  );
  return gone < 0 ? deliveries : deliveries.slice(0, gone);
}
