// The fetch sessions of all Kafka clients of this broker (KIP-227). Clients without a session name all
// partitions in each request, so a session can be declined or ended at any time. The number of sessions and
// of their partitions is limited. If there is no capacity for a new session, it replaces another one by
// Kafka's rules: one that is not used anymore, or an old one that is smaller.

import { randomInt } from 'node:crypto';
import type { MemoryAccount } from '@tidemark/async';
import { MAX_INT32, type ErrorName } from '@tidemark/core';
import type { FetchPartitionResponse, FetchPartitionOutput } from '@tidemark/messages';
import { FetchSession, changedFetchResults, type PartitionReference } from './fetch-session.ts';
import { resizeSession } from './session-memory.ts';

/** Maximum number of partitions in all sessions. */
const MAX_PARTITIONS = 100_000;
/** Sessions that were created or used within this time, in ms, are not evicted by others. */
const EVICTABLE_AFTER_MS = 120_000;
/** The epoch of a request that begins a session. */
const INITIAL_EPOCH = 0;
/** The epoch of a request without a session. */
const FINAL_EPOCH = -1;
const NO_SESSION = 0;

export interface SessionRequest {
  /** Only the user that has opened a session can use or close it. */
  readonly principal?: string;
  /** The account of the connection. A session that it opens is charged to it, and ends with it. */
  readonly memory?: MemoryAccount | undefined;
  readonly sessionId: number;
  readonly sessionEpoch: number;
  readonly usesTopicIds: boolean;
  /** All partitions, or those that have changed since the previous request of the session. */
  readonly partitions: readonly FetchPartitionOutput[];
  readonly forgotten: readonly PartitionReference[];
}

export interface SessionResponse {
  /** 0 if there is no session. */
  readonly sessionId: number;
  readonly error?: ErrorName;
  readonly results: readonly FetchPartitionResponse[];
}

/** A fetch request after its session has been resolved to the full list of partitions. */
export interface SessionFetch {
  /** The partitions to read. */
  readonly partitions: readonly FetchPartitionOutput[];
  /** Must be called with one result for each partition, in the same order. */
  finish(results: readonly FetchPartitionResponse[], nowMs: number): SessionResponse;
}

export class FetchSessionCache {
  readonly #maxSessions: number;
  readonly #maxPartitions: number;
  readonly #drawId: () => number;
  /** Ordered by last use. */
  readonly #sessions = new Map<number, FetchSession>();
  readonly #accounts = new Map<FetchSession, MemoryAccount>();
  readonly #byAccount = new WeakMap<MemoryAccount, FetchSession>();
  #partitionCount = 0;

  /**
   * `maxSessions`: `max.incremental.fetch.session.cache.slots`. `drawId` returns a random session ID from 1
   * to 2^31 - 2.
   */
  constructor(maxSessions: number, maxPartitions = MAX_PARTITIONS, drawId = () => randomInt(1, MAX_INT32)) {
    this.#drawId = drawId;
    this.#maxSessions = maxSessions;
    this.#maxPartitions = maxPartitions;
  }

  get sessionCount(): number {
    return this.#sessions.size;
  }

  get partitionCount(): number {
    return this.#partitionCount;
  }

  /** Returns the name of the error if the client has to begin a new session. */
  begin(request: SessionRequest, nowMs: number): SessionFetch | ErrorName {
    const { sessionId, sessionEpoch, usesTopicIds, partitions, forgotten } = request;
    const found = this.#sessions.get(sessionId);
    const session = found?.principal === request.principal ? found : undefined;
    if (sessionEpoch === INITIAL_EPOCH || sessionEpoch === FINAL_EPOCH) {
      if (session !== undefined) this.#end(session);
      return sessionEpoch === FINAL_EPOCH || partitions.length === 0
        ? withoutSession(partitions)
        : { partitions, finish: (results, endMs) => this.#create(request, results, endMs) };
    }
    if (session === undefined) return 'FETCH_SESSION_ID_NOT_FOUND';
    if (session.epoch !== sessionEpoch) return 'INVALID_FETCH_SESSION_EPOCH';
    if (session.usesTopicIds !== usesTopicIds) return 'FETCH_SESSION_TOPIC_ID_ERROR';
    this.#remove(session);
    session.update(partitions, forgotten);
    const all = session.partitions;
    const isTooLarge = this.#partitionCount + all.length > this.#maxPartitions;
    if (all.length === 0 || isTooLarge || !this.#charge(session)) {
      this.#closeAccount(session);
      return withoutSession(all);
    }
    session.lastUsedMs = nowMs;
    session.epoch = sessionEpoch === MAX_INT32 ? 1 : sessionEpoch + 1;
    this.#add(session);
    const { epoch } = session;
    return {
      partitions: all,
      finish(results) {
        // The client has sent another request in the meantime, on another connection.
        if (session.epoch !== epoch) return { sessionId, error: 'INVALID_FETCH_SESSION_EPOCH', results: [] };
        session.rotate(all, results);
        return { sessionId, results: changedFetchResults(all, results) };
      },
    };
  }

  /** Ends the sessions that the connection with this account has opened. */
  closed(connection: MemoryAccount): void {
    for (const account of connection.children) {
      const session = this.#byAccount.get(account);
      if (session !== undefined) this.#end(session);
    }
  }

  #charge(session: FetchSession): boolean {
    const account = this.#accounts.get(session);
    return account === undefined || resizeSession(account, session.heapBytes);
  }

  #closeAccount(session: FetchSession): void {
    this.#accounts.get(session)?.close();
    this.#accounts.delete(session);
  }

  #end(session: FetchSession): void {
    this.#remove(session);
    this.#closeAccount(session);
  }

  #create(
    { usesTopicIds, partitions, principal, memory }: SessionRequest,
    results: readonly FetchPartitionResponse[],
    nowMs: number,
  ): SessionResponse {
    let id: number;
    do id = this.#drawId();
    while (this.#sessions.has(id));
    const session = new FetchSession(id, usesTopicIds, nowMs, principal);
    session.update(partitions, []);
    // A request that contains a partition twice gets errors, and no session.
    const isValid = session.partitionCount === partitions.length;
    if (!isValid || !this.#freeUpSpace(partitions.length, nowMs)) return { sessionId: NO_SESSION, results };
    if (memory !== undefined) {
      const account = memory.open();
      this.#accounts.set(session, account);
      this.#byAccount.set(account, session);
    }
    if (!this.#charge(session)) {
      this.#closeAccount(session);
      return { sessionId: NO_SESSION, results };
    }
    changedFetchResults(session.partitions, results);
    session.rotate(session.partitions, results);
    this.#add(session);
    return { sessionId: id, results };
  }

  /**
   * Evicts sessions until there is capacity for a new one. Returns false if there are not enough that may be
   * evicted.
   */
  #freeUpSpace(partitions: number, nowMs: number): boolean {
    if (partitions > this.#maxPartitions) return false;
    while (
      this.#sessions.size >= this.#maxSessions ||
      this.#partitionCount + partitions > this.#maxPartitions
    ) {
      const evicted = this.#evictable(partitions, nowMs);
      if (evicted === undefined) return false;
      this.#end(evicted);
    }
    return true;
  }

  #evictable(partitions: number, nowMs: number): FetchSession | undefined {
    const [oldest] = this.#sessions.values();
    if (oldest === undefined || nowMs - oldest.lastUsedMs > EVICTABLE_AFTER_MS) return oldest;
    let smallest: FetchSession | undefined;
    for (const session of this.#sessions.values()) {
      const isOld = nowMs - session.createdAtMs > EVICTABLE_AFTER_MS;
      if (isOld && session.partitionCount < (smallest?.partitionCount ?? partitions)) smallest = session;
    }
    return smallest;
  }

  #add(session: FetchSession): void {
    this.#sessions.set(session.id, session);
    this.#partitionCount += session.partitionCount;
  }

  #remove(session: FetchSession): void {
    this.#sessions.delete(session.id);
    this.#partitionCount -= session.partitionCount;
  }
}

const withoutSession = (partitions: readonly FetchPartitionOutput[]): SessionFetch => ({
  partitions,
  finish: (results) => ({ sessionId: NO_SESSION, results }),
});
