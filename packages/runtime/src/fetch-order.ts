// Decides in which order a fetch reads its partitions. That is the order of the request (KIP-74), and Kafka's clients rotate it. For readers
// that always send the same order, a partition that had to wait for another one comes first as soon as the reader has advanced in that one.

import type { Offset } from '@tidemark/core';
import type { Partition } from './partition.ts';

/** Maximum number of waiting positions of all readers. Each takes about 200 bytes. Beyond it, the oldest loses its place. */
const MAX_WAITING = 50_000;

export interface FetchPosition {
  readonly partition: Pick<Partition, 'topicId' | 'index' | 'highWatermark'>;
  readonly offset: Offset;
}

/** A position that did not get its share of a response. */
interface Waiting {
  /** Lower tickets have waited longer. */
  readonly ticket: number;
  /** The partition that came first in that response, and the offset at which it was read. */
  readonly first: string;
  readonly firstOffset: Offset;
}

const nameOf = ({ partition }: FetchPosition): string => `${partition.topicId}-${partition.index}`;
const keyOf = (position: FetchPosition): string => `${nameOf(position)}@${position.offset}`;

/** Requests do not identify their reader, so it is recognized by its positions. */
export class FetchOrder {
  readonly #waiting = new Map<string, Waiting>();
  #nextTicket = 0;

  /** Returns the positions of a request in the order in which to read them. */
  sorted<P extends FetchPosition>(positions: readonly P[]): readonly P[] {
    if (this.#waiting.size === 0 || positions.length < 2) return positions;
    let offsets: ReadonlyMap<string, Offset> | undefined;
    const tickets = new Map<P, number>();
    for (const position of positions) {
      // Most partitions of a fetch have nothing new.
      if (position.offset >= position.partition.highWatermark) continue;
      const waiting = this.#waiting.get(keyOf(position));
      if (waiting === undefined) continue;
      offsets ??= new Map(positions.map((each) => [nameOf(each), each.offset]));
      const hasAdvanced = (offsets.get(waiting.first) ?? -1) > waiting.firstOffset;
      if (hasAdvanced) tickets.set(position, waiting.ticket);
    }
    if (tickets.size === 0) return positions;
    const ticketOf = (position: P): number => tickets.get(position) ?? this.#nextTicket;
    return positions.toSorted((one, other) => ticketOf(one) - ticketOf(other));
  }

  /**
   * Records a response. `served` are the positions at which it has records. `skipped` are those at which partitions continue that got
   * less than their share. Both are in the order of reading.
   */
  responded(served: readonly FetchPosition[], skipped: readonly FetchPosition[]): void {
    const [first] = served;
    if (first === undefined) return;
    if (this.#waiting.size > 0) for (const position of served) this.#waiting.delete(keyOf(position));
    for (const position of skipped) {
      const key = keyOf(position);
      this.#waiting.delete(key);
      this.#waiting.set(key, { ticket: this.#nextTicket++, first: nameOf(first), firstOffset: first.offset });
    }
    for (const oldest of this.#waiting.keys()) {
      if (this.#waiting.size <= MAX_WAITING) break;
      this.#waiting.delete(oldest);
    }
  }
}
