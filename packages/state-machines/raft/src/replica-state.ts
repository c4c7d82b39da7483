// The state of a replica in any role: term, vote, role, leader, log, voters and timers. Elections, follower,
// leadership and leader search share one instance.

import { invariant, type Offset, type Term } from '@tidemark/core';
import type { Entry } from './entry.ts';
import type { Role } from './observer.ts';
import type { RaftOptions } from './options.ts';
import { RaftLog } from './raft-log.ts';
import { Outbox, type HardState } from './ready.ts';
import { findVoter, isSameReplica, type ReplicaKey } from './replica.ts';
import { VoterHistory } from './voter-history.ts';

/**
 * A leader that refuses connections is considered gone after this many heartbeat intervals without a message.
 */
const GONE_AFTER_HEARTBEATS = 1.5;

export interface LastLeaderContact {
  readonly leader: ReplicaKey;
  readonly term: Term;
  /**
   * The time at which this replica last received a message from `leader` in `term`, plus its own delays since
   * then.
   */
  readonly atMs: number;
}

export const excusedContact = (
  contact: LastLeaderContact | undefined,
  delayMs: number,
): LastLeaderContact | undefined => contact && { ...contact, atMs: contact.atMs + delayMs };

export class ReplicaState {
  readonly options: RaftOptions;
  readonly self: ReplicaKey;
  readonly log: RaftLog;
  readonly voters: VoterHistory;
  readonly outbox = new Outbox();
  vote: ReplicaKey | undefined;
  /** When to start an election, or as an observer to look for the leader. */
  electionMs: number;
  /**
   * A log that ends in an earlier term belongs to a quorum that was replaced. See `Raft.abandonLogBefore`.
   */
  firstValidTerm = 0 as Term;
  /** Whether the state has changed since the last `Raft.takeReady`, so that the next call may return work. */
  isDirty = true;
  #term: Term;
  #role: Role;
  #leader: ReplicaKey | undefined;
  /** When the leader was last heard. Votes are denied for an election timeout after that. */
  #leaderContactMs = -Infinity;
  /** The last other replica known to have led, whether or not it still leads. */
  heardLeader: LastLeaderContact | undefined;
  /** The leader's address refuses connections, and the leader has sent nothing since. */
  #isLeaderGone = false;
  /** The latest hard state handed out in a `Ready`. */
  #hardState: HardState;
  /** The term last reported to the observer. */
  #reportedTerm = -1;

  constructor(options: RaftOptions, nowMs: number) {
    this.options = options;
    this.self = { nodeId: options.self.nodeId, directoryId: options.self.directoryId };
    this.log = new RaftLog(options.log);
    this.voters = new VoterHistory(options.voters, options.log.base.endOffset);
    for (const entry of options.log.entries) this.voters.appended(entry);
    this.#hardState = options.hardState;
    this.#term = Math.max(options.hardState.term, this.log.end.term) as Term;
    this.vote = this.#term === options.hardState.term ? options.hardState.vote : undefined;
    this.#role = this.restingRole;
    const waits = this.isElectable && !(this.isVoter && this.voters.current.length === 1);
    this.electionMs = waits ? this.drawElection(nowMs) : nowMs;
    options.observer?.started?.(this.log.end, this.log.commitOffset);
    options.observer?.votersChanged?.(this.voters.current);
  }

  get term(): Term {
    return this.#term;
  }

  get role(): Role {
    return this.#role;
  }

  get leader(): ReplicaKey | undefined {
    return this.#leader;
  }

  get isLeading(): boolean {
    return this.#role === 'leader';
  }

  get isVoter(): boolean {
    return findVoter(this.voters.current, this.self) !== undefined;
  }

  /**
   * Whether this replica may be elected. It must be a voter, or a former voter whose removal is in its log
   * but not known to be committed. The remaining voters may need the removed one as leader if only its log
   * contains the removal (Raft thesis, 4.2.2).
   */
  get isElectable(): boolean {
    if (this.log.end.term < this.firstValidTerm) return false;
    if (this.isVoter) return true;
    const isPending = this.voters.endOffset > this.log.commitOffset;
    return isPending && findVoter(this.voters.previous ?? [], this.self) !== undefined;
  }

  /** The role of this replica while it neither leads nor campaigns. */
  get restingRole(): Role {
    return this.isElectable ? 'follower' : 'observer';
  }

  /** Whether a leader was heard recently, so that an election would only disturb it (Raft thesis, 4.2.3). */
  hasLeaderContact(nowMs: number): boolean {
    if (this.isLeading) return true;
    const { electionTimeoutMs, heartbeatIntervalMs } = this.options.timing;
    const timeoutMs = this.#isLeaderGone
      ? Math.min(electionTimeoutMs, GONE_AFTER_HEARTBEATS * heartbeatIntervalMs)
      : electionTimeoutMs;
    return this.#leader !== undefined && nowMs - this.#leaderContactMs < timeoutMs;
  }

  /**
   * The leader's address refuses connections, so its process has probably ended. Shortens the election
   * timeout. If messages from the leader still arrive, only the path to it is blocked, and the normal timeout
   * applies again.
   */
  leaderGone(nowMs: number): void {
    if (this.#isLeaderGone || this.#leader === undefined || this.isLeading || !this.isElectable) return;
    this.#isLeaderGone = true;
    const { heartbeatIntervalMs } = this.options.timing;
    const silentAtMs = this.#leaderContactMs + GONE_AFTER_HEARTBEATS * heartbeatIntervalMs;
    const soonMs = Math.max(nowMs, silentAtMs) + this.options.prng.below(heartbeatIntervalMs);
    this.electionMs = Math.min(this.electionMs, soonMs);
  }

  /** See `Raft.excuse`. */
  excuse(delayMs: number): void {
    this.electionMs += delayMs;
    this.#leaderContactMs += delayMs;
    this.heardLeader = excusedContact(this.heardLeader, delayMs);
  }

  /** A random time between one and two election timeouts from now. */
  drawElection(nowMs: number): number {
    const { timing, prng } = this.options;
    return nowMs + timing.electionTimeoutMs + prng.below(timing.electionTimeoutMs);
  }

  /**
   * Returns a random time at which to retry after a lost election or an unanswered request. The delay is 20%
   * to 80% of the election timeout, shorter than usual because the cluster has no leader.
   */
  drawRetry(nowMs: number): number {
    const { timing, prng } = this.options;
    const fifth = Math.max(1, Math.floor(timing.electionTimeoutMs / 5));
    return nowMs + fifth + prng.below(fifth * 3);
  }

  envelope(to: ReplicaKey): { readonly from: ReplicaKey; readonly to: ReplicaKey; readonly term: Term } {
    return { from: this.self, to: { nodeId: to.nodeId, directoryId: to.directoryId }, term: this.#term };
  }

  changeRole(role: Role, leader: ReplicaKey | undefined): void {
    const isSameLeader = this.#leader === leader || isSameReplica(this.#leader, leader);
    if (!isSameLeader) this.#isLeaderGone = false;
    const isSame = this.#role === role && this.#reportedTerm === this.#term && isSameLeader;
    this.#role = role;
    this.#leader = leader;
    this.#reportedTerm = this.#term;
    if (!isSame) this.options.observer?.roleChanged?.(role, this.#term, leader);
  }

  /**
   * Makes this replica a follower, or an observer if it cannot be elected. `term` must be the current term or
   * a newer one.
   */
  becomeFollower(term: Term, leader: ReplicaKey | undefined, nowMs: number): void {
    invariant(term >= this.#term, 'the term never decreases', { term, current: this.#term });
    if (term > this.#term) {
      this.#term = term;
      this.vote = undefined;
    }
    const isPatient = this.isElectable || leader !== undefined;
    this.electionMs = isPatient ? this.drawElection(nowMs) : this.drawRetry(nowMs);
    this.changeRole(this.restingRole, leader);
  }

  /** Starts the next term with a vote for itself. */
  becomeCandidate(): void {
    invariant(this.isElectable && !this.isLeading, 'only a voter that does not lead campaigns', {
      role: this.#role,
    });
    this.#term = (this.#term + 1) as Term;
    this.vote = this.self;
    this.changeRole('candidate', undefined);
    this.options.observer?.voted?.(this.#term, this.self);
  }

  /** A message from the leader of this term arrived. */
  follow(leader: ReplicaKey, nowMs: number): void {
    const { heardLeader } = this;
    invariant(
      heardLeader?.term !== this.#term || isSameReplica(heardLeader.leader, leader),
      'a term has one leader',
      { term: this.#term, leader: leader.nodeId },
    );
    this.#leaderContactMs = nowMs;
    this.heardLeader = { leader, term: this.#term, atMs: nowMs };
    this.#isLeaderGone = false;
    this.electionMs = this.drawElection(nowMs);
    this.changeRole(this.restingRole, leader);
  }

  /** Appends the entries. Returns whether the voters changed. */
  append(entries: readonly Entry[]): boolean {
    let hasVoters = false;
    for (const entry of entries) {
      invariant(entry.term <= this.#term, 'no entry is newer than the current term', { term: entry.term });
      this.log.append(entry);
      hasVoters = this.voters.appended(entry) || hasVoters;
    }
    this.options.observer?.appended?.(entries);
    if (hasVoters) this.votersChanged();
    return hasVoters;
  }

  /**
   * Reports the new voter set and updates the role, because the change may have turned this replica from a
   * follower into an observer or the reverse.
   */
  votersChanged(): void {
    this.options.observer?.votersChanged?.(this.voters.current);
    if (!this.isLeading) this.changeRole(this.restingRole, this.#leader);
  }

  /**
   * Advances the commit offset, never back. Returns whether it is now certain that this replica is not a
   * voter.
   */
  commitTo(offset: Offset): boolean {
    if (!this.log.commitTo(offset)) return false;
    this.isDirty = true;
    this.options.observer?.committed?.(this.log.commitOffset);
    if (this.voters.endOffset > this.log.commitOffset || this.isVoter) return false;
    if (this.#role === 'follower') this.changeRole('observer', this.#leader);
    return true;
  }

  /** Whether the current term and vote were handed out in a `Ready`. */
  get isHardStateTaken(): boolean {
    const { term, vote } = this.#hardState;
    return term === this.#term && (vote === this.vote || isSameReplica(vote, this.vote));
  }

  /** The hard state to persist. Undefined if it was already handed out. */
  takeHardState(): HardState | undefined {
    if (this.isHardStateTaken) return undefined;
    this.#hardState = { term: this.#term, vote: this.vote };
    return this.#hardState;
  }
}
