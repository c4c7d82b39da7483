// Checks the invariants despite lost and repeated requests, failed writes and coordinator changes. Uses only
// the coordinators' replies and logs, not their internal state.

import type { PartitionIndex } from '@tidemark/core';
import {
  decodeAssignment,
  decodeGroupRecord,
  type CommitOffsetsRequest,
  type GroupReply,
  type GroupRequest,
  type RequestId,
  type SyncRequest,
} from '@tidemark/group';
import type { Coordinator } from './coordinator.ts';

export class ModelChecker {
  readonly #open = new Map<
    RequestId,
    { readonly request: GroupRequest; readonly reportedGeneration: number }
  >();
  /**
   * By generation and partition: the member that was assigned the partition. Static members are identified by
   * instance id, which outlives member ids.
   */
  readonly #owners = new Map<string, string>();
  #reportedGeneration = 0;
  /** Offsets are unique in this test, so each one identifies a commit. */
  readonly #acknowledged = new Set<number>();
  readonly counts = { assignments: 0, commits: 0, staleCommits: 0, refused: 0 };

  requested(request: GroupRequest): void {
    this.#open.set(request.requestId, { request, reportedGeneration: this.#reportedGeneration });
  }

  replied(reply: GroupReply): GroupRequest {
    const open = this.#open.get(reply.requestId);
    if (open === undefined) throw new Error(`unexpected reply to request ${reply.requestId}`);
    this.#open.delete(reply.requestId);
    const { request, reportedGeneration } = open;
    if (!reply.response.ok) this.counts.refused++;
    if (request.type === 'commitOffsets') this.#committed(request, reply, reportedGeneration);
    if (reply.type === 'sync' && reply.response.ok && request.type === 'sync') {
      this.#assigned(request, reply.response.assignment);
    }
    return request;
  }

  #assigned(request: SyncRequest, bytes: Uint8Array): void {
    const decoded = decodeAssignment(bytes);
    if (!decoded.ok) throw new Error(decoded.message);
    this.counts.assignments++;
    this.#reportedGeneration = Math.max(this.#reportedGeneration, request.generation);
    const who = request.instanceId ?? request.memberId;
    for (const { topic, partition } of decoded.assignment.partitions) {
      const key = `${request.generation}/${topic}-${partition}`;
      const owner = this.#owners.get(key) ?? who;
      if (owner !== who) throw new Error(`${key} belongs to ${owner} and to ${who}`);
      this.#owners.set(key, who);
    }
  }

  #committed(request: CommitOffsetsRequest, reply: GroupReply, reportedGeneration: number): void {
    const isStale = request.generation < reportedGeneration;
    if (isStale) this.counts.staleCommits++;
    if (!reply.response.ok) return;
    if (isStale)
      throw new Error(`a commit of generation ${request.generation} was accepted in ${reportedGeneration}`);
    this.counts.commits++;
    for (const { offset } of request.offsets) this.#acknowledged.add(offset);
  }

  /** Checks that all acknowledged offsets are committed in the log, and that fetched offsets match it. */
  checkOffsets({ log, highWatermark, shard }: Coordinator, request: Pick<GroupRequest, 'groupId'>): void {
    const expected = new Map<string, number>();
    const written = new Set<number>();
    for (const { key, value } of log.slice(0, highWatermark)) {
      const decoded = decodeGroupRecord(key, value);
      if (!decoded.ok) throw new Error(decoded.message);
      const { record } = decoded;
      if (record.type !== 'offset' || record.value === undefined) continue;
      expected.set(`${record.topic}-${record.partition}`, record.value.offset);
      written.add(record.value.offset);
    }
    for (const offset of this.#acknowledged) {
      if (!written.has(offset)) throw new Error(`commit ${offset} was acknowledged, but is lost`);
    }
    const fetched = shard.fetchOffsets(request.groupId, undefined);
    if (!fetched.ok) throw new Error(fetched.message);
    const place = (topic: string, partition: PartitionIndex): string => `${topic}-${partition}`;
    const seen = new Map(
      fetched.offsets.map((each) => [place(each.topic, each.partition), each.committed?.offset]),
    );
    if (seen.size !== expected.size) throw new Error('the fetched offsets do not match the log');
    for (const [key, offset] of expected) {
      if (seen.get(key) !== offset)
        throw new Error(`${key} is ${offset} in the log and ${seen.get(key) ?? -1} fetched`);
    }
  }

  checkAllResponded(): void {
    const open = [...this.#open.values()].map(({ request }) => `${request.type} ${request.requestId}`);
    if (open.length > 0) throw new Error(`never answered: ${open.join(', ')}`);
  }
}
