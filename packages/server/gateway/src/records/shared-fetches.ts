// Lets the readers of this broker that wait at the same position of a partition share one fetch.
//
// Contract: one member fetches with its own identity, and the others get only its unfiltered batches. After any other
// response, each member asks the leader itself. A member that cannot take more leaves, so it delays no other.

import type { FetchPartitionResultOutput } from '@tidemark/messages';
import { batchLastOffset } from '@tidemark/record';
import { lastBatchIn } from '@tidemark/client/internal';

/** One partition of one reader. */
export interface FetchMember {
  /** Members with the same source get the same response for an offset. */
  readonly source: string;
  /** Returns true if the member may get the batches of others, and could fetch for them without delay. */
  canShare(): boolean;
  startFetching(offset: number): void;
  stopFetching(): void;
  /** `sharedRecords` is 0 for the member that has fetched the result. */
  receive(result: FetchPartitionResultOutput, sharedRecords: number): void;
}

interface Fetch {
  readonly source: string;
  offset: number;
  /** The first member fetches. */
  readonly members: Set<FetchMember>;
}

const positionKey = ({ source, offset }: Fetch): string => `${offset}@${source}`;
const firstMember = ({ members }: Fetch): FetchMember | undefined => members.values().next().value;

export class SharedFetches {
  readonly #byMember = new Map<FetchMember, Fetch>();
  /** The fetches that others can join. */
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

  /** Must be called when `canShare` may have become false. */
  review(member: FetchMember): void {
    const fetch = this.#byMember.get(member);
    if (fetch !== undefined && !member.canShare()) this.#separate(member, fetch);
  }

  /** The request of `member` has failed, possibly because of its identity. */
  onFailure(member: FetchMember): void {
    const fetch = this.#byMember.get(member);
    if (fetch !== undefined && firstMember(fetch) === member) this.#dissolve(fetch);
    this.remove(member);
  }

  /** The leader has responded to `member`. */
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
    // Before the end of the log, more batches are on their way, and a merge would discard them.
    if (nextOffset >= result.lastStableOffset && !result.filtered) this.#merge(fetch);
  }

  /** Moves the members to another fetch at the same position and returns true, or lets others find this one. */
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

/** A reader is charged only for its batches, so they must not keep a message with other partitions in memory. */
function withOwnBuffer(result: FetchPartitionResultOutput): FetchPartitionResultOutput {
  const { batches } = result;
  return batches.buffer.byteLength > 2 * batches.length
    ? { ...result, batches: Buffer.from(batches) }
    : result;
}
