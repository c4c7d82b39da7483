// One replica of the Raft log. Input: messages, ticks and proposals. Output: `takeReady` returns what to
// write, send and apply, and in which order (ready.ts). The code is synchronous and reads no clock and draws
// no random numbers of its own, so every run is reproducible.
//
// Implements the Raft paper and thesis (Ongaro) with pre-vote (9.6), check-quorum, leadership transfer
// (3.10), read index (6.4) and single-server membership changes (4.1, with the correction of 2015: the leader
// must first have committed an entry of its own term). Observers, voters and directory ids follow KIP-595,
// KIP-853 and KIP-996.

import { failure, invariant, type Failure, type NodeId, type Offset, type Term } from '@tidemark/core';
import { DiskWrites } from './disk-writes.ts';
import { Elections } from './elections.ts';
import type { Entry, EntryKind, LogPosition } from './entry.ts';
import { Follower } from './follower.ts';
import { LeaderDiscovery, NO_DIRECTORY } from './leader-discovery.ts';
import { Leadership, type LeadershipContext, type ReplicaStatus, type SnapshotChunk } from './leadership.ts';
import type { AppendRequest, JoinRequest, RaftMessage, SnapshotRequest } from './message.ts';
import type { Role } from './observer.ts';
import type { RaftOptions } from './options.ts';
import type { Ready } from './ready.ts';
import { excusedContact, ReplicaState, type LastLeaderContact } from './replica-state.ts';
import { isSameReplica, type ReplicaKey, type VoterSet } from './replica.ts';
import { applyVoterChange, majoritiesOverlap, type VoterChange, type VoterUpdate } from './voter-change.ts';
import { encodeVoters } from './voters-codec.ts';

export interface AcceptedProposal {
  readonly ok: true;
  readonly baseOffset: Offset;
  readonly term: Term;
}

export interface RaftStatus {
  readonly role: Role;
  readonly term: Term;
  readonly leader: ReplicaKey | undefined;
  readonly voters: VoterSet;
  readonly commitOffset: Offset;
  readonly logStartOffset: Offset;
  readonly logEndOffset: Offset;
  /** Whether this replica leads and has committed an entry of its own term. */
  readonly isServing: boolean;
  /** The leader's view of the other replicas. Empty on other replicas. */
  readonly replicas: readonly ReplicaStatus[];
}

export class Raft {
  readonly #state: ReplicaState;
  readonly #writes: DiskWrites;
  readonly #elections: Elections;
  readonly #follower: Follower;
  readonly #search: LeaderDiscovery;
  #leadership: Leadership | undefined;
  #predecessor: LastLeaderContact | undefined;
  /** Committed entries below this offset were handed to the driver. */
  #deliveredOffset: Offset;
  /** The time passed to the latest call. */
  #nowMs: number;

  constructor(options: RaftOptions, nowMs: number) {
    const state = new ReplicaState(options, nowMs);
    this.#nowMs = nowMs;
    this.#state = state;
    this.#writes = new DiskWrites(state.log);
    this.#follower = new Follower(state, this.#writes);
    this.#search = new LeaderDiscovery(state);
    this.#elections = new Elections(state, {
      won: (wonAtMs) => this.#becomeLeader(wonAtMs),
      onNoVoterReachable: () => this.#search.request(),
      hint: (to) => this.#search.hint(to),
    });
    this.#deliveredOffset = state.log.commitOffset;
  }

  get role(): Role {
    return this.#state.role;
  }

  get term(): Term {
    return this.#state.term;
  }

  get leader(): ReplicaKey | undefined {
    return this.#state.leader;
  }

  /**
   * The previous leader, and the time at which this replica last received a message from it. Undefined if
   * this replica is not the leader, if it never heard from a previous leader, or if yet another leader may
   * have committed entries since.
   */
  get predecessor(): LastLeaderContact | undefined {
    return this.#leadership === undefined ? undefined : this.#predecessor;
  }

  get voters(): VoterSet {
    return this.#state.voters.current;
  }

  /** The voters in the committed log up to `offset`, for a snapshot at that offset. */
  votersAsOf(offset: Offset): VoterSet {
    return this.#state.voters.asOf(offset);
  }

  get commitOffset(): Offset {
    return this.#state.log.commitOffset;
  }

  get logEndOffset(): Offset {
    return this.#state.log.endOffset;
  }

  get logEnd(): LogPosition {
    return this.#state.log.end;
  }

  /**
   * Whether this replica is the leader and has committed an entry of its own term. Only then does its commit
   * offset include everything that earlier leaders committed.
   */
  get isServing(): boolean {
    return this.#leadership?.isServing === true;
  }

  /** When to call `tick` next; -Infinity for immediately. */
  get deadlineMs(): number {
    return this.#leadership?.deadlineMs ?? this.#state.electionMs;
  }

  status(nowMs: number): RaftStatus {
    const { role, term, leader, log, voters } = this.#state;
    return {
      role,
      term,
      leader,
      voters: voters.current,
      commitOffset: log.commitOffset,
      logStartOffset: log.logStartOffset,
      logEndOffset: log.endOffset,
      isServing: this.isServing,
      replicas: this.#leadership?.statuses(nowMs) ?? [],
    };
  }

  tick(nowMs: number): void {
    this.#nowMs = nowMs;
    const state = this.#state;
    if (this.#leadership !== undefined) {
      this.#leadership.tick(nowMs);
      state.isDirty = true;
      return;
    }
    if (nowMs < state.electionMs) return;
    state.isDirty = true;
    if (state.isElectable) this.#elections.campaign(nowMs);
    else this.#search.join(nowMs);
  }

  /**
   * Campaigns at the next tick instead of waiting for the election timeout, for example when a single voter
   * starts for the first time.
   */
  campaignNow(nowMs: number): void {
    if (!this.#state.isLeading && this.#state.isElectable) this.#state.electionMs = nowMs;
  }

  /**
   * `peer` refuses connections, so its process has ended. If it was the leader, an election starts without
   * waiting for the full timeout.
   */
  onConnectionRefused(peer: NodeId, nowMs: number): void {
    if (this.#state.leader?.nodeId === peer) this.#state.leaderGone(nowMs);
  }

  /**
   * This replica could not listen for `delayMs` since its previous input. That time does not count as silence
   * of the leader or the followers. A leader's heartbeats stay due.
   */
  excuse(delayMs: number): void {
    this.#state.excuse(delayMs);
    this.#predecessor = excusedContact(this.#predecessor, delayMs);
    this.#leadership?.excuse(delayMs);
  }

  /** A part of a large message from `peer` has arrived. */
  onMessageArriving(peer: NodeId, nowMs: number): void {
    this.#follower.onMessageArriving(peer, nowMs);
  }

  /**
   * An operator has replaced the quorum by one whose log starts with a snapshot of `term`. Until this replica
   * has that snapshot, its voters are those of the old quorum, so it must not lead or campaign. Does nothing
   * if its log already ends in `term` or later.
   */
  abandonLogBefore(term: Term, nowMs: number): void {
    const state = this.#state;
    if (state.log.end.term >= term) return;
    state.firstValidTerm = term;
    state.isDirty = true;
    this.#becomeFollower(Math.max(term, state.term) as Term, undefined, nowMs);
  }

  /**
   * Appends `payload`, which covers `count` offsets. Fails with NOT_CONTROLLER or THROTTLING_QUOTA_EXCEEDED
   * if nothing was proposed.
   */
  propose(payload: Uint8Array, count: number, nowMs: number): AcceptedProposal | Failure {
    this.#nowMs = nowMs;
    const leadership = this.#leadership;
    if (leadership === undefined) return this.#notLeader();
    invariant(Number.isSafeInteger(count) && count > 0, 'an entry is at least one offset wide', { count });
    const error = leadership.rejection(payload.length);
    if (error !== undefined) return error;
    return this.#append(leadership, 'data', payload, count, nowMs);
  }

  /**
   * Adds, removes or updates one voter. A new voter must already follow closely. The failure gives the
   * reason; some are retriable.
   */
  proposeVoters(change: VoterChange | VoterUpdate, nowMs: number): AcceptedProposal | Failure {
    const leadership = this.#leadership;
    if (leadership === undefined) return this.#notLeader();
    const { voters } = this.#state;
    const error = leadership.rejection(0) ?? leadership.voterChangeRejection(voters.endOffset);
    if (error !== undefined) return error;
    const next = applyVoterChange(voters.current, change, {
      isCaughtUp: (replica) => leadership.isCaughtUp(replica, nowMs),
      isResponding: (replica) => leadership.isResponding(replica, nowMs),
    });
    if (!('length' in next)) return next;
    invariant(majoritiesOverlap(voters.current, next), 'majorities of consecutive voter sets overlap');
    return this.#append(leadership, 'voters', encodeVoters(next), 1, nowMs);
  }

  /** Requests a linearizable read. The result appears under `id` in `confirmedReads` or `failedReads`. */
  readIndex(id: number): void {
    const { outbox } = this.#state;
    this.#state.isDirty = true;
    if (this.#leadership === undefined) outbox.failedReads.push({ id, cause: this.#notLeader() });
    else this.#leadership.readIndex(id);
  }

  /**
   * Starts a leadership transfer to node `to`, or to the most up-to-date voter if `to` is undefined. The
   * result only says that the transfer has started. Watch {@link leader} to see whether it succeeds.
   */
  transferLeadership(to: NodeId | undefined, nowMs: number): { readonly ok: true } | Failure {
    if (this.#leadership === undefined) return this.#notLeader();
    if (to === this.#state.self.nodeId) return { ok: true };
    this.#state.isDirty = true;
    return this.#leadership.transferTo(to, nowMs) ?? { ok: true };
  }

  /** The result of an `EntryRead`. Pass no entries if they could not be read. */
  entriesRead(to: ReplicaKey, from: Offset, entries: readonly Entry[]): void {
    this.#state.isDirty = true;
    this.#leadership?.entriesRead(to, from, entries, this.#nowMs);
  }

  /** The result of a `SnapshotRead`. Pass undefined if that snapshot no longer exists. */
  snapshotChunk(to: ReplicaKey, chunk: SnapshotChunk | undefined, nowMs: number): void {
    this.#state.isDirty = true;
    this.#leadership?.snapshotChunk(to, chunk, nowMs);
  }

  /** The log on disk now starts at `offset`. Everything below must be in a snapshot on this disk. */
  logRemovedBefore(offset: Offset): void {
    invariant(offset <= this.commitOffset, 'only committed entries are removed', { offset });
    this.#state.log.removedBefore(offset);
  }

  /** A snapshot on this disk covers everything below `offset`, so older voter sets are no longer needed. */
  snapshotTaken(offset: Offset): void {
    invariant(offset <= this.commitOffset, 'a snapshot covers only committed entries', { offset });
    this.#state.voters.forgetBefore(offset);
  }

  step(message: RaftMessage, nowMs: number): void {
    this.#nowMs = nowMs;
    if (!this.#isForMe(message)) return;
    this.#state.isDirty = true;
    if (!this.#adoptTerm(message, nowMs)) return;
    switch (message.type) {
      case 'vote':
        this.#elections.onVote(message, nowMs);
        return;
      case 'voteResponse':
        this.#elections.onVoteResponse(message, nowMs);
        return;
      case 'append':
        this.#follower.onAppend(message, nowMs);
        return;
      case 'appendResponse':
        this.#leadership?.appendResponse(message, nowMs);
        return;
      case 'snapshot':
        this.#follower.onSnapshot(message, nowMs);
        return;
      case 'snapshotResponse':
        this.#leadership?.snapshotResponse(message, nowMs);
        return;
      case 'join':
        this.#onJoin(message, nowMs);
        return;
      case 'leaderHint':
        this.#search.onHint(message);
        return;
      case 'timeoutNow':
        this.#elections.onTimeoutNow(message, nowMs);
    }
  }

  /** Whether `takeReady` may return something. */
  get hasReady(): boolean {
    return this.#state.isDirty;
  }

  takeReady(nowMs: number): Ready {
    this.#leadership?.flush(nowMs);
    this.#state.isDirty = false;
    const { log, outbox } = this.#state;
    const hardState = this.#state.takeHardState();
    const { install, truncateTo, entries, position } = this.#writes.next(
      this.#leadership?.releasedOffset ?? log.endOffset,
    );
    const committed = this.#committed();
    const reported = outbox.take();
    // Listed field by field: this runs for every message, and spreading the objects would dominate its cost.
    const ready: Ready = {
      hardState,
      install,
      truncateTo,
      entries,
      position,
      committed,
      messages: reported.messages,
      messagesAfterPersist: reported.messagesAfterPersist,
      reads: reported.reads,
      snapshotReads: reported.snapshotReads,
      confirmedReads: reported.confirmedReads,
      failedReads: reported.failedReads,
    };
    this.#writes.taken(ready);
    return ready;
  }

  /**
   * Returns the messages that may be sent while the entries of the previous `Ready` are still being persisted
   * (step 3 in ready.ts). This is for drivers that take one `Ready` at a time. All other output waits for the
   * next `Ready`. Returns no messages if a new term or vote must be written to disk first.
   */
  takeUrgent(nowMs: number): readonly RaftMessage[] {
    this.#leadership?.flush(nowMs);
    return this.#state.isHardStateTaken ? this.#state.outbox.takeMessages() : [];
  }

  /**
   * The driver calls this method when it has persisted `ready` and every earlier `Ready` (steps 1 to 3 in
   * ready.ts). `ready` must be the same object that `takeReady` returned.
   */
  persisted(ready: Ready): void {
    if (!this.#writes.persisted(ready)) return;
    this.#state.isDirty = true;
    this.#leadership?.advanceCommit();
  }

  #notLeader(): Failure {
    const { leader, self } = this.#state;
    const where =
      leader === undefined || leader.nodeId === self.nodeId
        ? 'No leader is known at the moment; retry.'
        : `The last known one is node ${leader.nodeId}.`;
    return failure('NOT_CONTROLLER', `Node ${self.nodeId} is not the active controller. ${where}`);
  }

  #isForMe({ to }: RaftMessage): boolean {
    const { self } = this.#state;
    if (to.nodeId !== self.nodeId) return false;
    return to.directoryId === self.directoryId || to.directoryId === NO_DIRECTORY;
  }

  /** Compares the terms and adopts a newer one. Returns false if the message needs no further processing. */
  #adoptTerm(message: RaftMessage, nowMs: number): boolean {
    const { type, term } = message;
    const state = this.#state;
    if (term > state.term) {
      if (type === 'vote') {
        if (!message.transfer && state.hasLeaderContact(nowMs)) return message.pre;
        if (message.pre) return true;
      }
      if (type === 'voteResponse' && message.pre && message.granted) return true;
      const leads = type === 'append' || type === 'snapshot';
      this.#becomeFollower(term, leads ? message.from : undefined, nowMs);
      return true;
    }
    if (term === state.term) return true;
    if (type === 'append' || type === 'snapshot') this.#sendCurrentTerm(message);
    return type === 'vote' || type === 'join' || type === 'leaderHint';
  }

  /** Sends an outdated leader the current term, so that it resigns. */
  #sendCurrentTerm({ from, round }: AppendRequest | SnapshotRequest): void {
    this.#state.outbox.messages.push({
      ...this.#state.envelope(from),
      type: 'appendResponse',
      round,
      matchOffset: undefined,
      rejection: undefined,
    });
  }

  #becomeFollower(term: Term, leader: ReplicaKey | undefined, nowMs: number): void {
    const leadership = this.#leadership;
    this.#leadership = undefined;
    this.#state.becomeFollower(term, leader, nowMs);
    if (leadership === undefined) return;
    const { nodeId } = this.#state.self;
    leadership.failReads(failure('NOT_CONTROLLER', `Node ${nodeId} is no longer the leader. Retry.`));
  }

  #becomeLeader(nowMs: number): void {
    const { self, log, heardLeader } = this.#state;
    const { role, vote } = this.#state;
    invariant(role === 'candidate' && isSameReplica(vote, self), 'a leader was a candidate of its term', {
      role,
    });
    const before = log.endOffset;
    // The last leader that this replica heard from counts as its predecessor only if the log ends in that
    // leader's term. If a later leader had committed anything, this log would end in a later term.
    this.#predecessor = heardLeader?.term === log.end.term ? heardLeader : undefined;
    this.#state.changeRole('leader', self);
    this.#state.append([this.#entry('leaderChange', new Uint8Array(0), 1)]);
    const { voters } = this.#state;
    // In a new quorum, the initial voters are not in the log yet. Append them, because observers learn the
    // voters from the log.
    if (voters.endOffset === 0) this.#state.append([this.#entry('voters', encodeVoters(voters.current), 1)]);
    invariant(log.end.term === this.#state.term, 'a term begins with an entry of its own');
    this.#leadership = new Leadership(this.#leadershipContext(), before, nowMs);
  }

  #leadershipContext(): LeadershipContext {
    const state = this.#state;
    const { self, term, log, outbox, options } = state;
    const { timing, limits, preferredLeader } = options;
    return {
      self,
      term,
      log,
      outbox,
      timing,
      limits,
      preferredLeader,
      get voters() {
        return state.voters.current;
      },
      committed: (offset) => {
        if (state.commitTo(offset)) this.#leaveQuorum();
      },
      readConfirmed: (offset) => options.observer?.readConfirmed?.(offset),
      resign: (nowMs) => this.#becomeFollower(term, undefined, nowMs),
    };
  }

  #append(
    leadership: Leadership,
    kind: EntryKind,
    payload: Uint8Array,
    count: number,
    nowMs: number,
  ): AcceptedProposal {
    const entry = this.#entry(kind, payload, count);
    const hasVoters = this.#state.append([entry]);
    leadership.appended(nowMs);
    if (hasVoters) leadership.votersChanged(nowMs);
    this.#state.isDirty = true;
    return { ok: true, baseOffset: entry.baseOffset, term: entry.term };
  }

  #entry(kind: EntryKind, payload: Uint8Array, count: number): Entry {
    const { term, log } = this.#state;
    const baseOffset = log.endOffset;
    return { kind, term, baseOffset, endOffset: (baseOffset + count) as Offset, payload };
  }

  /** This leader's removal is committed, so it steps down (Raft thesis, 4.2.2). */
  #leaveQuorum(): void {
    this.#leadership?.leave(this.#nowMs);
    this.#becomeFollower(this.#state.term, undefined, this.#nowMs);
  }

  #onJoin(message: JoinRequest, nowMs: number): void {
    if (this.#leadership !== undefined) this.#leadership.joined(message, nowMs);
    else this.#search.hint(message.from);
  }

  #committed(): readonly Entry[] {
    const { log, options } = this.#state;
    // Skip the offsets that an installed snapshot covers. The driver has received the snapshot in
    // `Ready.install`.
    if (this.#deliveredOffset < log.logStartOffset) this.#deliveredOffset = log.logStartOffset;
    const upTo = Math.min(log.commitOffset, log.stableOffset) as Offset;
    const found = log.slice(this.#deliveredOffset, upTo, Infinity);
    if (found === 'onDisk' || found.length === 0) return [];
    invariant(
      found[0]!.baseOffset === this.#deliveredOffset,
      'committed entries are delivered without a gap',
      {
        delivered: this.#deliveredOffset,
      },
    );
    this.#deliveredOffset = found.at(-1)!.endOffset;
    log.forget(this.#deliveredOffset, options.limits.maxCachedBytes);
    return found;
  }
}
