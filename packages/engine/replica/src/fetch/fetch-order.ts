// Decides in which order a fetch reads its partitions. Normally that is the order of the request (KIP-74),
// which Kafka's clients rotate. A reader that always sends the same order could starve its last partitions.
// So the partitions that got less than their share of a response come first in the next one, provided that
// the reader has advanced in the partition that was served first.

import type { Offset } from '@tidemark/core';
import type { Partition } from '../partition.ts';

/**
 * Maximum number of remembered positions of all readers. Each takes about 300 bytes. Beyond it, the oldest
 * response is forgotten.
 */
const MAX_POSITIONS = 50_000;
/**
 * Maximum number of responses that are indexed under one partition and offset. The latest ones are kept. This
 * limits the work per request.
 */
const MAX_RESPONSES_PER_POSITION = 32;

export interface FetchPosition {
  readonly partition: Pick<Partition, 'topicId' | 'index' | 'highWatermark'>;
  readonly offset: Offset;
}

/** What a response has for one partition that is read at `offset`. */
export interface PartitionFetchProgress extends FetchPosition {
  readonly nextOffset: Offset;
  /** The partition got less than its share; see `keepsFetchPriority` and `awaitsStore`. */
  readonly isWaiting: boolean;
}

/** A response in which partitions had to wait. */
interface Response {
  readonly sequence: number;
  /**
   * The first partition with records, and the offset at which it was read. Undefined if all waited for the
   * object store.
   */
  readonly first: { readonly name: string; readonly offset: Offset } | undefined;
  /** Where the reader continues in each partition that was served or had to wait. */
  readonly next: ReadonlyMap<string, Offset>;
  /** Names of the partitions that got less than their share, in the order in which they were read. */
  readonly waiting: readonly string[];
}

const nameOf = ({ partition }: FetchPosition): string => `${partition.topicId}-${partition.index}`;
const positionKey = (name: string, offset: Offset): string => `${name}@${offset}`;

/**
 * Requests do not identify their reader, so it is recognized by its positions. Readers can share some of
 * them, so the order always comes from a single response: the one that has most positions in common with the
 * request.
 */
export class FetchOrder {
  /** The remembered responses, oldest first. */
  readonly #responses = new Set<Response>();
  readonly #byPosition = new Map<string, Response[]>();
  #positionCount = 0;
  #nextSequence = 0;

  /** Returns the positions of a request in the order in which to read them. */
  sorted<P extends FetchPosition>(positions: readonly P[]): readonly P[] {
    if (this.#responses.size === 0 || positions.length < 2) return positions;
    const matches = this.#matches(positions);
    if (matches.size === 0) return positions;
    const offsets = new Map(positions.map((each) => [nameOf(each), each.offset]));
    const [best] = [...matches]
      .filter(([{ first }]) => first === undefined || (offsets.get(first.name) ?? -1) > first.offset)
      .sort(([one, oneCount], [other, otherCount]) => otherCount - oneCount || other.sequence - one.sequence);
    if (best === undefined) return positions;
    const [previous] = best;
    // Forget the response only if the request continues at all of its positions. Otherwise it may belong to
    // another reader, which still needs it.
    if ([...previous.next].every(([name, offset]) => offsets.get(name) === offset)) this.#forget(previous);
    const ranks = new Map(previous.waiting.map((name, rank) => [name, rank]));
    return positions
      .map((position) => ({ position, rank: ranks.get(nameOf(position)) ?? ranks.size }))
      .sort((one, other) => one.rank - other.rank)
      .map(({ position }) => position);
  }

  /**
   * Records a response. `progressList` are the partitions that have records in it or had to wait, in the
   * order of reading.
   */
  responded(progressList: readonly PartitionFetchProgress[]): void {
    if (!progressList.some(({ isWaiting }) => isWaiting)) return;
    const kept = progressList.slice(0, MAX_POSITIONS);
    const first = kept.find(({ offset, nextOffset }) => nextOffset > offset);
    const response: Response = {
      sequence: this.#nextSequence++,
      first: first && { name: nameOf(first), offset: first.offset },
      next: new Map(kept.map((progress) => [nameOf(progress), progress.nextOffset])),
      waiting: kept.filter(({ isWaiting }) => isWaiting).map(nameOf),
    };
    this.#responses.add(response);
    this.#positionCount += response.next.size;
    for (const [name, offset] of response.next) {
      const key = positionKey(name, offset);
      const earlier = this.#byPosition.get(key)?.slice(1 - MAX_RESPONSES_PER_POSITION) ?? [];
      this.#byPosition.set(key, [...earlier, response]);
    }
    for (const oldest of this.#responses) {
      if (this.#positionCount <= MAX_POSITIONS) break;
      this.#forget(oldest);
    }
  }

  /**
   * Returns a map from each remembered response to the number of `positions` that continue where that
   * response ended.
   */
  #matches(positions: readonly FetchPosition[]): ReadonlyMap<Response, number> {
    const matches = new Map<Response, number>();
    for (const position of positions) {
      // Skip the lookup for partitions without new records, which are the majority in most fetches.
      if (position.offset >= position.partition.highWatermark) continue;
      for (const response of this.#byPosition.get(positionKey(nameOf(position), position.offset)) ?? []) {
        matches.set(response, (matches.get(response) ?? 0) + 1);
      }
    }
    return matches;
  }

  #forget(response: Response): void {
    this.#responses.delete(response);
    this.#positionCount -= response.next.size;
    for (const [name, offset] of response.next) {
      const key = positionKey(name, offset);
      const others = this.#byPosition.get(key)?.filter((each) => each !== response) ?? [];
      if (others.length > 0) this.#byPosition.set(key, others);
      else this.#byPosition.delete(key);
    }
  }
}
