// The leader's responsibilities: replicate the log, advance the commit offset, confirm that it still leads,
// change voters and transfer leadership. There is one instance per term as leader.

import { failure, invariant, type Failure, type NodeId, type Offset, type Term } from '@tidemark/core';
import type { Entry, LogPosition } from './entry.ts';
import type { AppendResponse, JoinRequest, RaftMessage, SnapshotId, SnapshotResponse } from './message.ts';
import type { RaftLimits, RaftTiming } from './options.ts';
import { Progress, type ProgressState } from './progress.ts';
import { QuorumReads } from './quorum-reads.ts';
import type { RaftLog } from './raft-log.ts';
import type { Outbox } from './ready.ts';
import {
  findVoter,
  isSameReplica,
  majorityOf,
  replicaName,
  VACANT_DIRECTORY,
  type ReplicaKey,
  type VoterSet,
} from './replica.ts';

/** The leader's access to its replica's state. */
export interface LeadershipContext {
  readonly self: ReplicaKey;
  readonly term: Term;
  readonly log: RaftLog;
  readonly outbox: Outbox;
  readonly timing: RaftTiming;
  readonly limits: RaftLimits;
  readonly preferredLeader: NodeId | undefined;
  /** The voters in effect. */
  readonly voters: VoterSet;
  committed(offset: Offset): void;
  readConfirmed(offset: Offset): void;
  /** Makes the replica step down. Called when a majority of the voters has not responded in time. */
  resign(nowMs: number): void;
}

/** A piece of a snapshot, as read by the driver. */
export interface SnapshotChunk {
  readonly snapshot: SnapshotId;
  readonly voters: VoterSet;
  readonly position: number;
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
}

export interface ReplicaStatus {
  readonly key: ReplicaKey;
  readonly isVoter: boolean;
  readonly matchOffset: Offset;
  readonly lastContactMsAgo: number;
  readonly state: ProgressState;
}

/**
 * The leader stops tracking an observer (a replica without a vote) that has been silent for this multiple of
 * `checkQuorumMs`. The observer joins again when it returns.
 */
const OBSERVER_TIMES = 3;
/** Time between two attempts to transfer leadership to the preferred leader, in election timeouts. */
const PREFERENCE_TIMES = 10;
/**
 * Maximum payload size of a probe, the append request that looks for the end of the common log. A probe is
 * repeated with every heartbeat, so larger entries are held back until the replica has accepted an empty
 * probe.
 */
const MAX_PROBE_BYTES = 4 * 1024;

interface Transfer {
  readonly to: ReplicaKey;
  readonly untilMs: number;
  isRequested: boolean;
}

export class Leadership {
  readonly #context: LeadershipContext;
  readonly #progress = new Map<string, Progress>();
  /**
   * Cached progress of each voter, for `#reachedByMajority`. Cleared when a replica is added to or removed
   * from `#progress`.
   */
  #voterProgress:
    | { readonly voters: VoterSet; readonly list: readonly (Progress | 'self' | undefined)[] }
    | undefined;
  readonly #reads: QuorumReads;
  /** The end offset of this leader's first entry. The leader serves requests once this is committed. */
  readonly #servesFrom: Offset;
  /**
   * Entries below this offset may be written and sent. Later entries are held back for up to `lingerMs`, to
   * be batched with further proposals.
   */
  #released: Offset;
  #lingerUntilMs = Infinity;
  #round = 0;
  #nextHeartbeatMs: number;
  #transfer: Transfer | undefined;
  #nextPreferenceMs: number;

  /**
   * `before` is the log end offset at the time of the election. The caller has already appended this leader's
   * first entry to the log.
   */
  constructor(context: LeadershipContext, before: Offset, nowMs: number) {
    this.#context = context;
    this.#servesFrom = context.log.endOffset;
    this.#released = context.log.endOffset;
    this.#reads = new QuorumReads(context.outbox, context.limits.maxPendingReads);
    // The first message to each replica is the probe that finds the end of the common log.
    this.#nextHeartbeatMs = nowMs + context.timing.heartbeatIntervalMs;
    this.#nextPreferenceMs = nowMs + PREFERENCE_TIMES * context.timing.electionTimeoutMs;
    // The other voters most likely lack only this leader's first entry, so probing starts at that entry.
    for (const voter of context.voters) {
      if (!isSameReplica(voter, context.self)) this.#ensure(voter, nowMs, before);
    }
  }

  /**
   * Whether the leader's first entry is committed, which makes its commit offset the cluster's (Raft, section
   * 8).
   */
  get isServing(): boolean {
    return this.#context.log.commitOffset >= this.#servesFrom;
  }

  get releasedOffset(): Offset {
    return this.#released;
  }

  get deadlineMs(): number {
    return Math.min(this.#nextHeartbeatMs, this.#lingerUntilMs);
  }

  get isTransferring(): boolean {
    return this.#transfer !== undefined;
  }

  /** See `Raft.excuse`. */
  excuse(delayMs: number): void {
    for (const progress of this.#progress.values()) progress.lastContactMs += delayMs;
  }

  /** Starts to replicate to new voters. Removed voters become observers. */
  votersChanged(nowMs: number): void {
    this.#forgetObservers(nowMs);
    for (const voter of this.#context.voters) {
      if (!isSameReplica(voter, this.#context.self)) this.#ensure(voter, nowMs);
    }
  }

  /**
   * Starts the linger time for new entries. They are sent when it ends, when nothing is in flight or when
   * they fill a message.
   */
  appended(nowMs: number): void {
    if (this.#lingerUntilMs === Infinity) this.#lingerUntilMs = nowMs + this.#context.timing.lingerMs;
  }

  /** Puts everything that can be sent now into the outbox. */
  flush(nowMs: number): void {
    this.#release(nowMs);
    if (this.isServing && this.#reads.isWaitingToBegin) this.#broadcast('voters');
    for (const progress of this.#progress.values()) this.#replicate(progress, nowMs);
    this.#continueTransfer();
  }

  tick(nowMs: number): void {
    const { timing } = this.#context;
    if (!this.#hasMajority(nowMs)) {
      this.#requestFromFurthest();
      this.#context.resign(nowMs);
      return;
    }
    this.#release(nowMs);
    if (this.#transfer !== undefined && nowMs >= this.#transfer.untilMs) this.#transfer = undefined;
    if (nowMs >= this.#nextHeartbeatMs) {
      this.#forgetObservers(nowMs);
      this.#prefer(nowMs);
      this.#broadcast('all');
      this.#nextHeartbeatMs = nowMs + timing.heartbeatIntervalMs;
    }
  }

  /** Why a proposal is rejected; undefined when it is accepted. */
  rejection(payloadBytes: number): Failure | undefined {
    const { log, limits } = this.#context;
    if (this.#transfer !== undefined) {
      return failure(
        'NOT_CONTROLLER',
        `Leadership is being transferred to node ${this.#transfer.to.nodeId}. Retry.`,
      );
    }
    const waiting = log.uncommittedBytes;
    if (waiting > 0 && waiting + payloadBytes > limits.maxUncommittedBytes) {
      return failure(
        'THROTTLING_QUOTA_EXCEEDED',
        `${waiting} bytes of metadata are waiting for a majority. Retry later.`,
      );
    }
    return undefined;
  }

  /**
   * Why the voters cannot change now; undefined when they can. Only one change at a time, judged by the
   * commit offset (Raft thesis 4.1, KAFKA-20740).
   */
  voterChangeRejection(votersEndOffset: Offset): Failure | undefined {
    if (!this.isServing) {
      return failure('NOT_CONTROLLER', 'The leader has not committed an entry of its term yet. Retry.');
    }
    if (votersEndOffset > this.#context.log.commitOffset) {
      return failure('INVALID_REQUEST', 'Another voter change is in progress. Retry when it has finished.');
    }
    return undefined;
  }

  /** Whether the replica follows closely enough to become a voter without delaying commits. */
  isCaughtUp(replica: ReplicaKey, nowMs: number): boolean {
    const progress = this.#progress.get(replicaName(replica));
    if (progress?.state !== 'replicating') return false;
    if (nowMs - progress.lastContactMs > this.#context.timing.electionTimeoutMs) return false;
    return progress.matchOffset >= this.#context.log.commitOffset;
  }

  /**
   * Whether the replica is this one or has responded within the check-quorum time. A new leader gives every
   * voter that time.
   */
  isResponding(replica: ReplicaKey, nowMs: number): boolean {
    const { self, timing } = this.#context;
    if (isSameReplica(replica, self)) return true;
    const progress = this.#progress.get(replicaName(replica));
    return progress !== undefined && nowMs - progress.lastContactMs < timing.checkQuorumMs;
  }

  readIndex(id: number): void {
    this.#reads.request(id);
  }

  failReads(cause: Failure): void {
    this.#reads.failAll(cause);
  }

  /**
   * Starts a transfer to node `to`, or to the most up-to-date voter if undefined. Returns a failure if it
   * cannot start.
   */
  transferTo(to: NodeId | undefined, nowMs: number): Failure | undefined {
    const best = this.#furthest(nowMs, to);
    if (best === undefined) {
      const target = to === undefined ? 'No other voter can' : `Node ${to} cannot`;
      return failure('INVALID_REQUEST', `${target} take over: it must be a voter that responds.`);
    }
    this.#transfer = {
      to: best.key,
      untilMs: nowMs + this.#context.timing.electionTimeoutMs,
      isRequested: false,
    };
    return undefined;
  }

  /**
   * The leader's own removal is committed. Announces the commit and asks the most up-to-date voter to
   * campaign, which saves an election timeout.
   */
  leave(nowMs: number): void {
    this.flush(nowMs);
    const next = this.#furthest(nowMs);
    if (next === undefined) return;
    const { self, term, outbox } = this.#context;
    outbox.messages.push({ type: 'timeoutNow', from: self, to: next.key, term });
  }

  appendResponse(message: AppendResponse, nowMs: number): void {
    const progress = this.#heard(message, nowMs);
    if (progress === undefined) return;
    progress.confirmedRound = Math.max(progress.confirmedRound, message.round);
    const { matchOffset, rejection } = message;
    if (matchOffset !== undefined) this.#accepted(progress, matchOffset, nowMs);
    else if (rejection !== undefined) this.#onRejected(progress, rejection.previous, rejection.conflict);
    this.#confirmReads();
  }

  snapshotResponse(message: SnapshotResponse, nowMs: number): void {
    const progress = this.#heard(message, nowMs);
    if (progress === undefined) return;
    progress.confirmedRound = Math.max(progress.confirmedRound, message.round);
    this.#confirmReads();
    const { snapshot } = progress;
    if (progress.state !== 'snapshot' || snapshot?.id === undefined) return;
    if (message.snapshot.endOffset !== snapshot.id.endOffset || message.snapshot.term !== snapshot.id.term)
      return;
    if (message.nextPosition === undefined) {
      progress.acknowledged(snapshot.id.endOffset, nowMs);
      progress.become('probing', snapshot.id.endOffset);
      return;
    }
    // Ignore a late response to an earlier piece of the snapshot.
    if (snapshot.sent?.round !== message.round) return;
    const expected = snapshot.position + snapshot.sent.bytes;
    snapshot.sent = undefined;
    progress.window.confirmed(message.round, nowMs);
    if (message.nextPosition === expected) snapshot.position = message.nextPosition;
    // The follower has lost earlier pieces or expects another position: send the newest snapshot from its
    // beginning.
    else progress.beginSnapshot();
  }

  /** An observer requests the log. */
  joined({ from, last }: JoinRequest, nowMs: number): void {
    const known = this.#progress.get(replicaName(from));
    if (known === undefined && this.#progress.size >= this.#context.limits.maxObservers) return;
    const progress = known ?? this.#ensure(from, nowMs);
    // A voter that sends a join request does not hear this leader, so it must not count towards the leader's
    // majority.
    if (findVoter(this.#context.voters, from) === undefined) progress.lastContactMs = nowMs;
    // The replica has lost part of its log. An outdated join request does no harm: the next probe finds the
    // match again.
    if (last.endOffset < progress.matchOffset) progress.lostLog();
    // A replica sends a join request when it receives nothing from the leader. So assume that the messages in
    // flight are lost, and probe again.
    if (progress.state === 'replicating') progress.become('probing', progress.nextOffset);
    progress.isProbeSent = false;
    if (progress.state === 'probing' && last.endOffset < progress.nextOffset) {
      progress.nextOffset = Math.max(progress.matchOffset, last.endOffset) as Offset;
    }
  }

  entriesRead(to: ReplicaKey, from: Offset, entries: readonly Entry[], nowMs: number): void {
    const progress = this.#progress.get(replicaName(to));
    if (progress?.isReading !== true) return;
    progress.isReading = false;
    if (progress.nextOffset !== from || progress.state === 'snapshot') return;
    if (entries.length > 0) this.#sendEntries(progress, entries, nowMs);
    // The driver could not read the entries. Setting this flag pauses replication until the next heartbeat,
    // which retries the read.
    else progress.isProbeSent = true;
  }

  /**
   * `chunk` is undefined when the snapshot can no longer be read. The transfer then starts again with the
   * newest one.
   */
  snapshotChunk(to: ReplicaKey, chunk: SnapshotChunk | undefined, nowMs: number): void {
    const { self, term, outbox } = this.#context;
    const progress = this.#progress.get(replicaName(to));
    const snapshot = progress?.snapshot;
    if (progress === undefined || snapshot?.isReading !== true) return;
    snapshot.isReading = false;
    if (chunk === undefined) {
      // Wait for the next heartbeat: the newest snapshot may be the unreadable one.
      progress.beginSnapshot();
      progress.isProbeSent = true;
      return;
    }
    if (chunk.position !== snapshot.position) return;
    snapshot.id = chunk.snapshot;
    // Each piece has its own round, which distinguishes its response from a response to an earlier piece.
    snapshot.sent = { atMs: nowMs, round: ++this.#round, bytes: chunk.bytes.length };
    progress.window.clear();
    progress.window.sent(this.#round, chunk.bytes.length, nowMs);
    outbox.messages.push({ type: 'snapshot', from: self, to, term, round: this.#round, ...chunk });
  }

  /**
   * Commits up to the largest offset that a majority has on disk, if its entry is of this term (Raft, 5.4.2).
   */
  advanceCommit(): void {
    const { log, term } = this.#context;
    const majority = this.#reachedByMajority(log.stableOffset, ({ matchOffset }) => matchOffset) as Offset;
    if (majority <= log.commitOffset || log.termAt(majority) !== term) return;
    this.#context.committed(majority);
    this.#confirmReads();
  }

  statuses(nowMs: number): readonly ReplicaStatus[] {
    return [...this.#progress.values()].map(({ key, matchOffset, lastContactMs, state }) => ({
      key,
      isVoter: findVoter(this.#context.voters, key) !== undefined,
      matchOffset,
      lastContactMsAgo: Math.max(0, nowMs - lastContactMs),
      state,
    }));
  }

  #ensure(key: ReplicaKey, nowMs: number, nextOffset = this.#context.log.endOffset): Progress {
    const name = replicaName(key);
    const known = this.#progress.get(name);
    if (known !== undefined) return known;
    const { nodeId, directoryId } = key;
    const lastContactMs = directoryId === VACANT_DIRECTORY ? -Infinity : nowMs;
    const { heartbeatIntervalMs } = this.#context.timing;
    const progress = new Progress({ nodeId, directoryId }, nextOffset, lastContactMs, heartbeatIntervalMs);
    this.#progress.set(name, progress);
    this.#voterProgress = undefined;
    return progress;
  }

  /**
   * Returns the progress of the voter with the highest match offset, among the other voters that have
   * responded within `checkQuorumMs`. If `to` is given, only that node is considered.
   */
  #furthest(nowMs: number, to?: NodeId): Progress | undefined {
    const { self, voters, timing } = this.#context;
    return voters
      .filter((voter) => !isSameReplica(voter, self) && (to === undefined || voter.nodeId === to))
      .map((voter) => this.#progress.get(replicaName(voter))!)
      .filter(({ lastContactMs }) => nowMs - lastContactMs <= timing.checkQuorumMs)
      .sort((a, b) => b.matchOffset - a.matchOffset)[0];
  }

  /**
   * Asks the voter with the longest log to start an election, just before this leader resigns for lack of a
   * majority. Even a voter that does not respond may still receive this leader's messages, and would
   * otherwise wait for another election timeout.
   */
  #requestFromFurthest(): void {
    const { self, voters, term, outbox } = this.#context;
    const [next] = voters
      .filter((voter) => !isSameReplica(voter, self))
      .map((voter) => this.#progress.get(replicaName(voter))!)
      .sort((a, b) => b.matchOffset - a.matchOffset || b.lastContactMs - a.lastContactMs);
    if (next !== undefined) outbox.messages.push({ type: 'timeoutNow', from: self, to: next.key, term });
  }

  #heard({ from }: RaftMessage, nowMs: number): Progress | undefined {
    const progress = this.#progress.get(replicaName(from));
    if (progress !== undefined) progress.lastContactMs = nowMs;
    return progress;
  }

  #accepted(progress: Progress, matchOffset: Offset, nowMs: number): void {
    if (progress.state === 'snapshot') return;
    const isFound = progress.state === 'probing' && matchOffset >= progress.nextOffset;
    progress.acknowledged(matchOffset, nowMs);
    if (isFound) progress.become('replicating', matchOffset);
    this.advanceCommit();
  }

  #onRejected(progress: Progress, previous: LogPosition, conflict: LogPosition): void {
    if (progress.state === 'snapshot') return;
    if (previous.endOffset <= progress.matchOffset) {
      // The follower has confirmed this position. Either the response is late, or the follower has lost its
      // log since, for example because it was restored from a copy. A probe at the confirmed offset shows
      // which.
      progress.become('probing', progress.matchOffset);
      progress.lostLog();
      return;
    }
    if (progress.state === 'probing' && previous.endOffset !== progress.nextOffset) return;
    const mine = this.#context.log.endOfTerm(conflict.term);
    const common =
      mine.term === conflict.term ? Math.min(mine.endOffset, conflict.endOffset) : mine.endOffset;
    const next = Math.max(progress.matchOffset, Math.min(common, previous.endOffset)) as Offset;
    progress.become('probing', next);
  }

  #replicate(progress: Progress, nowMs: number): void {
    const { log, limits } = this.#context;
    while (!progress.isReading && !progress.isProbeSent) {
      if (progress.state === 'snapshot') {
        this.#requestChunk(progress, nowMs);
        return;
      }
      const { nextOffset } = progress;
      if (log.termAt(nextOffset) === undefined || nextOffset < log.logStartOffset) {
        progress.become('snapshot', nextOffset);
        continue;
      }
      if (nextOffset >= this.#released) {
        const isNew = progress.sentCommitOffset < log.commitOffset || progress.state === 'probing';
        if (isNew) this.#sendEntries(progress, [], nowMs);
        return;
      }
      if (!progress.hasSpace(limits.maxInFlightBytes, limits.maxInFlightMessages, nowMs)) return;
      const maxBytes = Math.min(limits.maxMessageBytes, Math.ceil(progress.window.limitBytes(nowMs) / 2));
      const entries = log.slice(nextOffset, this.#released, maxBytes);
      if (entries === 'onDisk') {
        progress.isReading = true;
        const { key: to } = progress;
        // Read only up to the first cached entry. Entries in memory may not be on disk yet, or the disk may
        // still hold conflicting ones.
        const read = { to, from: nextOffset, upTo: log.cachedFrom, maxBytes };
        this.#context.outbox.reads.push(read);
        return;
      }
      this.#sendEntries(progress, entries, nowMs);
    }
  }

  #sendEntries(progress: Progress, entries: readonly Entry[], nowMs: number): void {
    const { log } = this.#context;
    // An entry that contains the next offset is sent whole, so `previous` is the position before that entry.
    const previousEnd = entries[0]?.baseOffset ?? progress.nextOffset;
    const previousTerm = log.termAt(previousEnd);
    if (previousTerm === undefined) {
      progress.become('snapshot', progress.nextOffset);
      return;
    }
    if (progress.state === 'probing') progress.nextOffset = previousEnd;
    const bytes = entries.reduce((sum, { payload }) => sum + payload.length, 0);
    const sent = progress.state === 'probing' && bytes > MAX_PROBE_BYTES ? [] : entries;
    this.#sendAppend(progress, { endOffset: previousEnd, term: previousTerm }, sent);
    progress.sentCommitOffset = log.commitOffset;
    const last = sent.at(-1);
    if (last !== undefined) progress.sent(last.endOffset, bytes, nowMs);
    else if (progress.state === 'probing') progress.isProbeSent = true;
  }

  #sendAppend({ key: to }: Progress, previous: LogPosition, entries: readonly Entry[]): void {
    const { self: from, term, log, outbox } = this.#context;
    const { commitOffset } = log;
    invariant(
      (entries[0]?.baseOffset ?? previous.endOffset) === previous.endOffset && previous.term <= term,
      'entries follow the previous position',
      { previous: previous.endOffset },
    );
    outbox.messages.push({
      type: 'append',
      from,
      to,
      term,
      previous,
      entries,
      commitOffset,
      round: this.#round,
    });
  }

  #requestChunk({ key: to, snapshot, confirmedRound, window }: Progress, nowMs: number): void {
    if (snapshot === undefined || snapshot.isReading) return;
    const { timing, limits, outbox } = this.#context;
    const { sent } = snapshot;
    if (sent !== undefined && nowMs - sent.atMs < timing.electionTimeoutMs) return;
    // An unacknowledged piece counts as lost, and is sent again, only once the replica has responded to a
    // later heartbeat. Until then, the link may just be slow. Or the replica is down, and then the snapshot
    // that is kept for it may be deleted.
    if (sent !== undefined && confirmedRound < sent.round) return;
    snapshot.isReading = true;
    outbox.snapshotReads.push({
      to,
      // For the first piece, always let the driver choose the newest snapshot. Otherwise a replica that was
      // down during the first attempt would receive an outdated snapshot when it returns.
      snapshot: snapshot.position === 0 ? undefined : snapshot.id,
      position: snapshot.position,
      maxBytes: Math.min(limits.maxSnapshotPieceBytes, window.limitBytes(nowMs)),
    });
  }

  /**
   * Sends a message to every replica, even without new entries. It keeps followers from campaigning, and the
   * voters' responses confirm reads. A round that only confirms reads skips observers.
   */
  #broadcast(to: 'all' | 'voters'): void {
    const { log, voters } = this.#context;
    if (this.isServing) this.#reads.begin(() => ++this.#round);
    for (const progress of this.#progress.values()) {
      if (to === 'voters' && findVoter(voters, progress.key) === undefined) continue;
      // Probes and disk reads may have been lost, so retry them now.
      progress.isProbeSent = false;
      const isReplicating = progress.state === 'replicating' && log.termAt(progress.nextOffset) !== undefined;
      if (progress.state === 'probing' && !progress.isReading) continue;
      const previous = isReplicating
        ? { endOffset: progress.nextOffset, term: log.termAt(progress.nextOffset)! }
        : log.end;
      this.#sendAppend(progress, previous, []);
      if (isReplicating) progress.sentCommitOffset = log.commitOffset;
    }
    this.#confirmReads();
  }

  #release(nowMs: number): void {
    const { log, limits } = this.#context;
    if (this.#released >= log.endOffset) {
      this.#lingerUntilMs = Infinity;
      return;
    }
    const isUnderWay = log.commitOffset < this.#released;
    if (isUnderWay && nowMs < this.#lingerUntilMs && log.uncommittedBytes < limits.maxMessageBytes) return;
    this.#released = log.endOffset;
    this.#lingerUntilMs = Infinity;
  }

  #confirmReads(): void {
    const { log } = this.#context;
    if (!this.isServing) return;
    const confirmed = this.#reachedByMajority(this.#round, ({ confirmedRound }) => confirmedRound);
    if (this.#reads.confirm(confirmed, log.commitOffset) > 0) this.#context.readConfirmed(log.commitOffset);
  }

  /** The largest value that a majority of the voters has reached. `own` is the value of this replica. */
  #reachedByMajority(own: number, valueOf: (progress: Progress) => number): number {
    const { self, voters } = this.#context;
    // The progress of the voters is looked up once per voter set and cached, because this method runs for
    // every response.
    if (this.#voterProgress?.voters !== voters) {
      const list = voters.map((voter) =>
        isSameReplica(voter, self) ? 'self' : this.#progress.get(replicaName(voter)),
      );
      this.#voterProgress = { voters, list };
    }
    const values = this.#voterProgress.list.map((progress) =>
      progress === 'self' ? own : progress === undefined ? 0 : valueOf(progress),
    );
    return values.sort((a, b) => b - a)[majorityOf(voters.length) - 1] ?? 0;
  }

  #hasMajority(nowMs: number): boolean {
    const { voters } = this.#context;
    const alive = voters.filter((voter) => this.isResponding(voter, nowMs));
    return alive.length >= majorityOf(voters.length);
  }

  #forgetObservers(nowMs: number): void {
    const { voters, timing } = this.#context;
    for (const [name, { key, lastContactMs }] of this.#progress) {
      if (findVoter(voters, key) !== undefined) continue;
      if (nowMs - lastContactMs > OBSERVER_TIMES * timing.checkQuorumMs) this.#progress.delete(name);
    }
    this.#voterProgress = undefined;
  }

  #prefer(nowMs: number): void {
    const { preferredLeader, self, voters } = this.#context;
    if (preferredLeader === undefined || preferredLeader === self.nodeId) return;
    if (nowMs < this.#nextPreferenceMs || this.#transfer !== undefined) return;
    this.#nextPreferenceMs = nowMs + PREFERENCE_TIMES * this.#context.timing.electionTimeoutMs;
    const preferred = voters.find(({ nodeId }) => nodeId === preferredLeader);
    if (preferred !== undefined && this.isCaughtUp(preferred, nowMs)) this.transferTo(preferredLeader, nowMs);
  }

  #continueTransfer(): void {
    const { self, term, log, outbox } = this.#context;
    const transfer = this.#transfer;
    if (transfer === undefined || transfer.isRequested) return;
    const progress = this.#progress.get(replicaName(transfer.to));
    if (progress?.matchOffset !== log.endOffset) return;
    transfer.isRequested = true;
    outbox.messages.push({ type: 'timeoutNow', from: self, to: transfer.to, term });
  }
}
