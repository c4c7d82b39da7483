// Checks the responses to group members against the guarantees of a coordinator. Every commit uses a unique
// offset, and later commits use higher ones. An offset therefore identifies a commit and its order.

import { type ReportViolation } from './violations.ts';

interface PartitionOffsets {
  /** The generation in which each offset was sent. The index is the offset. */
  readonly sentIn: number[];
  /** The offsets that were passed to `mayArriveLate`. */
  readonly late: Set<number>;
  /** By generation: the highest offset known to be committed, because it was acknowledged or fetched. */
  readonly certain: Map<number, number>;
}

export class GroupHistory {
  readonly #report: ReportViolation;
  readonly #owners = new Map<string, string>();
  readonly #newest = new Map<string, number>();
  readonly #offsets = new Map<string, PartitionOffsets>();
  commits = 0;
  generations = 0;

  constructor(report: ReportViolation) {
    this.#report = report;
  }

  /** The newest generation for which any member received an assignment. */
  newestReported(group: string): number {
    return this.#newest.get(group) ?? -1;
  }

  /**
   * A member received these partitions in a sync response. `member` is the instance id of a static member,
   * which keeps its partitions.
   */
  assigned(group: string, generation: number, member: string, partitions: readonly number[]): void {
    for (const partition of partitions) {
      const key = `${group} ${generation} ${partition}`;
      const owner = this.#owners.get(key) ?? member;
      this.#owners.set(key, owner);
      if (owner === member) continue;
      this.#report(
        'two-owners',
        `group ${group}, generation ${generation}: partition ${partition} is assigned to both ${owner} and ${member}`,
      );
    }
    if (generation <= this.newestReported(group)) return;
    this.#newest.set(group, generation);
    this.generations++;
  }

  /** Returns the offset for the next commit. Call this before sending it. */
  sending(group: string, partition: number, generation: number): number {
    return this.#of(group, partition).sentIn.push(generation) - 1;
  }

  /**
   * Records that a commit got no response and may still be in the network. It can then replace a later commit
   * of its generation:
   *
   * 1. The commit of 37 is delayed, so the member times out and opens another connection.
   * 2. The member commits 38 on the new connection, and the coordinator acknowledges that.
   * 3. The commit of 37 arrives. OffsetCommit has no sequence number, so it looks like an intended rewind.
   */
  mayArriveLate(group: string, partition: number, offset: number): void {
    this.#of(group, partition).late.add(offset);
  }

  /** `reportedBefore`: the value of `newestReported` when the commit was sent. */
  acknowledged(
    group: string,
    partition: number,
    offset: number,
    generation: number,
    reportedBefore: number,
  ): void {
    this.commits++;
    if (generation < reportedBefore) {
      this.#report(
        'stale-generation',
        `group ${group}: the commit of ${offset} for partition ${partition} was accepted in generation ${generation}, although generation ${reportedBefore} was already known`,
      );
    }
    this.#isCertain(group, partition, offset, generation);
  }

  /**
   * The lowest offset that a member of this generation may fetch. Commits known only from later generations
   * do not count.
   */
  floor(group: string, partition: number, generation: number): number {
    let floor = -1;
    for (const [reported, offset] of this.#of(group, partition).certain) {
      if (reported <= generation) floor = Math.max(floor, offset);
    }
    return floor;
  }

  /** `floorBefore`: the value of `floor` when the fetch was sent. -1: no offset. */
  fetched(group: string, partition: number, offset: number, generation: number, floorBefore: number): void {
    const { sentIn, late } = this.#of(group, partition);
    const sent = sentIn.length - 1;
    const mayBeOvertaken = late.has(offset) && sentIn[offset] === sentIn[floorBefore];
    if ((offset < floorBefore && !mayBeOvertaken) || offset > sent) {
      this.#report(
        'group-offset-lost',
        `group ${group}, partition ${partition}: fetched the committed offset ${offset}, expected ${floorBefore} to ${sent}`,
      );
    }
    this.#isCertain(group, partition, offset, generation);
  }

  #isCertain(group: string, partition: number, offset: number, generation: number): void {
    const { certain } = this.#of(group, partition);
    certain.set(generation, Math.max(certain.get(generation) ?? -1, offset));
  }

  #of(group: string, partition: number): PartitionOffsets {
    const key = `${group} ${partition}`;
    let found = this.#offsets.get(key);
    if (found === undefined) {
      found = { sentIn: [], late: new Set(), certain: new Map() };
      this.#offsets.set(key, found);
    }
    return found;
  }
}
