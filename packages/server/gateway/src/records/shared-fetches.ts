// Lets the readers on this broker that wait at the same position of a partition share one fetch.
//
// One reader fetches with its own identity, and the other readers receive its batches. Only unfiltered
// batches are shared: after an error or a filtered response, each reader asks the leader itself. A reader
// that cannot take more data leaves the shared fetch, so it does not delay the rest.

import type { FetchPartitionResultOutput } from '@tidemark/messages';
import { batchLastOffset } from '@tidemark/record';
import { lastBatchIn } from '@tidemark/client/internal';

/** A participant in a shared fetch. Each reader has one member for each partition that it reads. */
export interface FetchMember {
  /**
   * A key made of the broker address, partition, leader epoch and isolation level. Members with equal keys
   * would get the same response for an offset, so they can share a fetch.
   */
  readonly source: string;
  /**
   * Returns true if this member is allowed to receive batches that another member fetched, and could itself
   * fetch for the other members without delaying them.
   */
  canShare(): boolean;
  startFetching(offset: number): void;
  stopFetching(): void;
  /**
   * Hands a fetch result to the reader. `sharedRecords` is the number of records to count as shared traffic,
   * and is 0 if this member fetched the result itself.
   */
  receive(result: FetchPartitionResultOutput, sharedRecords: number): void;
}

interface Fetch {
  readonly source: string;
  offset: number;
  /** The members that share this fetch. The first member in the set sends the requests to the leader. */
  readonly members: Set<FetchMember>;
}

const positionKey = ({ source, offset }: Fetch): string => `${offset}@${source}`;
const firstMember = ({ members }: Fetch): FetchMember | undefined => members.values().next().value;

export class SharedFetches {
  readonly #byMember = new Map<FetchMember, Fetch>();
  /** Map from position (see `positionKey`) to the fetch that further members at that position can join. */
  readonly #byPosition = new Map<string, Fetch>();

  add(member: FetchMember, offset: number): void {
    const fetch = { source: member.source, offset, members: new Set([member]) };
    this.#byMember.set(member, fetch);
    if (!this.#merge(fetch)) member.startFetching(offset);
  }

  remove(member: FetchMember): void {
    const fetch = this.#byMember.get(member);
    if (fetch === undefined) return;
    this.#detach(member, fetch);
    this.#byMember.delete(member);
    member.stopFetching();
  }

  /**
   * Gives the member a fetch of its own if it can no longer share. Call this method whenever `canShare` may
   * have become false.
   */
  review(member: FetchMember): void {
    const fetch = this.#byMember.get(member);
    if (fetch !== undefined && !member.canShare()) this.#separate(member, fetch);
  }

  /**
   * Removes a member whose request has failed. If it was fetching for other members, each of them now fetches
   * for itself, because the error may be specific to the failed member's identity.
   */
  onFailure(member: FetchMember): void {
    const fetch = this.#byMember.get(member);
    if (fetch !== undefined && firstMember(fetch) === member) this.#dissolve(fetch);
    this.remove(member);
  }

  /**
   * Passes the leader's response to `member`, which requested it, and to the members that share its fetch.
   */
  onResult(member: FetchMember, result: FetchPartitionResultOutput): void {
    const fetch = this.#byMember.get(member)!;
    const lastAt = lastBatchIn(result.batches, 0);
    member.receive(result, 0);
    if (lastAt < 0) {
      this.onFailure(member);
      return;
    }
    const nextOffset = batchLastOffset(result.batches, lastAt) + 1;
    if (result.filtered) this.#dissolve(fetch);
    const shared = fetch.members.size > 1 ? withOwnBuffer(result) : result;
    for (const other of fetch.members) {
      if (other === member) continue;
      if (other.canShare()) other.receive(shared, nextOffset - fetch.offset);
      else this.#separate(other, fetch);
    }
    this.#unlist(fetch);
    fetch.offset = nextOffset;
    // Merge with another fetch only at the end of the log. Before the end, the leader is already sending more
    // batches, which a merge would throw away.
    if (nextOffset >= result.lastStableOffset && !result.filtered) this.#merge(fetch);
  }

  /**
   * If another fetch waits at the same position, moves the members there and returns true. Otherwise, returns
   * false, after registering `fetch` as joinable if it can be shared.
   */
  #merge(fetch: Fetch): boolean {
    const first = firstMember(fetch)!;
    if (!first.canShare()) return false;
    const key = positionKey(fetch);
    const other = this.#byPosition.get(key);
    if (other === undefined) {
      this.#byPosition.set(key, fetch);
      return false;
    }
    first.stopFetching();
    for (const member of fetch.members) {
      other.members.add(member);
      this.#byMember.set(member, other);
    }
    return true;
  }

  #dissolve(fetch: Fetch): void {
    for (const other of [...fetch.members].slice(1)) this.#separate(other, fetch);
  }

  #separate(member: FetchMember, fetch: Fetch): void {
    if (firstMember(fetch) !== member) member.startFetching(fetch.offset);
    this.#detach(member, fetch);
    this.#byMember.set(member, { ...fetch, members: new Set([member]) });
  }

  #detach(member: FetchMember, fetch: Fetch): void {
    const wasFetching = firstMember(fetch) === member;
    fetch.members.delete(member);
    if (fetch.members.size === 0) this.#unlist(fetch);
    else if (wasFetching) firstMember(fetch)!.startFetching(fetch.offset);
  }

  #unlist(fetch: Fetch): void {
    const key = positionKey(fetch);
    if (this.#byPosition.get(key) === fetch) this.#byPosition.delete(key);
  }
}

/**
 * Copies the batches if they are a small view into a larger response buffer. A reader is charged only for its
 * batches, so it must not keep the data of other partitions in memory.
 */
function withOwnBuffer(result: FetchPartitionResultOutput): FetchPartitionResultOutput {
  const { batches } = result;
  return batches.buffer.byteLength > 2 * batches.length
    ? { ...result, batches: Buffer.from(batches) }
    : result;
}
