// The share sessions of all Kafka clients of a listener (KIP-932): which partitions a member reads. Requests
// contain only the partitions that the client adds or forgets.
//
// Contract: a session belongs to the connection that has used it last. When that connection ends, the session
// ends, too.

import type { MemoryAccount } from '@tidemark/async';
import { MAX_INT32, type ErrorName, SharedCapacity } from '@tidemark/core';
import type { PartitionRefOutput } from '@tidemark/messages';
import { resizeSession, SESSION_BYTES, sessionPartitionBytes } from './session-memory.ts';

/** The epoch of a request that begins a session. */
const INITIAL_EPOCH = 0;
/** The epoch of a request that ends a session. */
const FINAL_EPOCH = -1;
const MAX_SESSIONS = 10_000;
/** Maximum number of partitions in all sessions together. */
const MAX_PARTITIONS = 500_000;

export interface ShareMember {
  readonly groupId: string;
  readonly memberId: string;
}

/** Identifies a connection. Its sessions are charged to its account, if it has one. */
export interface SessionConnection {
  readonly memory?: MemoryAccount;
}

interface ShareSession extends ShareMember {
  /** The user that opened the session. No other user can use the session. */
  readonly principal: string;
  readonly namespace: string | undefined;
  connection: SessionConnection;
  memory?: MemoryAccount | undefined;
  /** The epoch of the next request. */
  epoch: number;
  readonly partitions: Map<string, PartitionRefOutput>;
}

interface EpochRequest extends ShareMember {
  readonly principal: string;
  readonly epoch: number;
}

export interface ShareSessionRequest extends EpochRequest {
  /** The namespace of the group. */
  readonly namespace?: string | undefined;
  readonly added: readonly PartitionRefOutput[];
  readonly forgotten: readonly PartitionRefOutput[];
}

/** The session of a valid request. */
export interface ResolvedShareRequest {
  /** The partitions to read. None if the session ends. */
  readonly partitions: readonly PartitionRefOutput[];
  readonly isNew: boolean;
  /** The member's records must be released when its acknowledgements have been applied. */
  readonly isFinal: boolean;
}

export class ShareSessionCache {
  readonly #sessions = new Map<string, ShareSession>();
  /** Map from a connection to the open sessions that belong to it. */
  readonly #byConnection = new WeakMap<object, Set<ShareSession>>();
  readonly #sessionSlots = new SharedCapacity(MAX_SESSIONS);
  readonly #partitionSlots: SharedCapacity;

  constructor(maxPartitions = MAX_PARTITIONS) {
    this.#partitionSlots = new SharedCapacity(maxPartitions);
  }

  get size(): number {
    return this.#sessions.size;
  }

  /**
   * Resolves the session of a ShareFetch request. For a request that opens a session, the caller must already
   * have authorized the client. Returns an error name if the client has to open a new session.
   */
  fetch(connection: SessionConnection, request: ShareSessionRequest): ResolvedShareRequest | ErrorName {
    const session =
      request.epoch === INITIAL_EPOCH ? this.#open(connection, request) : this.#use(connection, request);
    if (typeof session === 'string') return session;
    const isFinal = request.epoch === FINAL_EPOCH;
    if (isFinal) return { partitions: [], isFinal, isNew: false };
    const before = session.partitions.size;
    for (const partition of request.added) session.partitions.set(partitionKey(partition), partition);
    for (const partition of request.forgotten) session.partitions.delete(partitionKey(partition));
    const growth = session.partitions.size - before;
    if (growth <= 0) this.#partitionSlots.release(session.namespace, -growth);
    else if (!this.#partitionSlots.acquire(session.namespace, growth)) {
      this.#remove(memberKey(request), before);
      return 'SHARE_SESSION_LIMIT_REACHED';
    }
    if (!this.#charge(session)) return 'SHARE_SESSION_LIMIT_REACHED';
    return { partitions: [...session.partitions.values()], isFinal, isNew: request.epoch === INITIAL_EPOCH };
  }

  /** Resolves the session of a ShareAcknowledge request, which cannot open a session. */
  acknowledge(connection: SessionConnection, request: EpochRequest): ResolvedShareRequest | ErrorName {
    if (request.epoch === INITIAL_EPOCH) return 'INVALID_SHARE_SESSION_EPOCH';
    const session = this.#use(connection, request);
    if (typeof session === 'string') return session;
    return { partitions: [], isFinal: request.epoch === FINAL_EPOCH, isNew: false };
  }

  /** Ends the sessions of a connection and returns their members. */
  closed(connection: SessionConnection): readonly ShareMember[] {
    const ended = [...(this.#byConnection.get(connection) ?? [])];
    for (const session of ended) this.#remove(memberKey(session));
    return ended;
  }

  /** A new session replaces the previous one of the member, which keeps its records. */
  #open(
    connection: SessionConnection,
    { groupId, memberId, principal, namespace }: ShareSessionRequest,
  ): ShareSession | ErrorName {
    const key = memberKey({ groupId, memberId });
    this.#remove(key);
    if (!this.#sessionSlots.acquire(namespace)) return 'SHARE_SESSION_LIMIT_REACHED';
    const member = { groupId, memberId, principal, namespace };
    const session: ShareSession = { ...member, connection, epoch: 1, partitions: new Map() };
    this.#sessions.set(key, session);
    this.#moveTo(connection, session);
    return session;
  }

  #use(connection: SessionConnection, request: EpochRequest): ShareSession | ErrorName {
    const key = memberKey(request);
    const session = this.#sessions.get(key);
    if (session?.principal !== request.principal) return 'SHARE_SESSION_NOT_FOUND';
    if (request.epoch === FINAL_EPOCH) {
      this.#remove(key);
      return session;
    }
    if (request.epoch !== session.epoch) return 'INVALID_SHARE_SESSION_EPOCH';
    session.epoch = session.epoch === MAX_INT32 ? 1 : session.epoch + 1;
    if (session.connection === connection) return session;
    this.#moveTo(connection, session);
    return this.#charge(session) ? session : 'SHARE_SESSION_NOT_FOUND';
  }

  /** Ends the session and returns false if there is no memory for it. */
  #charge(session: ShareSession): boolean {
    let bytes = SESSION_BYTES + 4 * (session.groupId.length + session.memberId.length);
    for (const partition of session.partitions.values()) bytes += sessionPartitionBytes(partition);
    if (session.memory === undefined || resizeSession(session.memory, bytes)) return true;
    this.#remove(memberKey(session));
    return false;
  }

  /**
   * Removes a session and releases its capacity. `heldSlots` overrides the number of partition slots to
   * release, for a session that failed to acquire slots for its latest partitions.
   */
  #remove(key: string, heldSlots?: number): void {
    const session = this.#sessions.get(key);
    if (session === undefined) return;
    const { namespace, partitions } = session;
    this.#sessionSlots.release(namespace);
    this.#partitionSlots.release(namespace, heldSlots ?? partitions.size);
    this.#byConnection.get(session.connection)?.delete(session);
    this.#sessions.delete(key);
    session.memory?.close();
  }

  #moveTo(connection: SessionConnection, session: ShareSession): void {
    this.#byConnection.get(session.connection)?.delete(session);
    session.connection = connection;
    session.memory?.close();
    session.memory = connection.memory?.open();
    const used = this.#byConnection.get(connection);
    if (used === undefined) this.#byConnection.set(connection, new Set([session]));
    else used.add(session);
  }
}

const partitionKey = ({ topicId, partition }: PartitionRefOutput): string => `${topicId}/${partition}`;
const memberKey = ({ groupId, memberId }: ShareMember): string => `${groupId.length}:${groupId}${memberId}`;
