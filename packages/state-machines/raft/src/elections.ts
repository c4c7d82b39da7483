// Elections: pre-votes, votes and leadership transfers. A candidate raises its term only after a majority
// granted its pre-vote (Raft thesis, 9.6; KIP-996). Voters that hear a leader reject other candidates, unless
// that leader requested the election (3.10, 4.2.3).

import type { Term } from '@tidemark/core';
import { isUpToDate } from './entry.ts';
import type { TimeoutNow, VoteRequest, VoteResponse } from './message.ts';
import { isSameReplica, majorityOf, replicaName } from './replica.ts';
import type { ReplicaState } from './replica-state.ts';

export interface ElectionsContext {
  /** A majority has voted for this replica. */
  won(nowMs: number): void;
  /** No known voter responded to the previous campaign. */
  onNoVoterReachable(): void;
  /** Tells the candidate `to` which replica leads. Called when `to` campaigns although there is a leader. */
  hint(to: VoteRequest['from']): void;
}

export class Elections {
  readonly #state: ReplicaState;
  readonly #context: ElectionsContext;
  /** Votes received in the current campaign, by replica name. */
  readonly #votes = new Map<string, boolean>();

  constructor(state: ReplicaState, context: ElectionsContext) {
    this.#state = state;
    this.#context = context;
  }

  /** Starts a pre-vote. The term rises only if a majority grants it. */
  campaign(nowMs: number): void {
    const state = this.#state;
    const isAwaitingResponse = state.role === 'prospective' && this.#votes.size <= 1;
    state.changeRole('prospective', undefined);
    this.#requestVotes(true, false, nowMs);
    // No voter responded to the previous pre-vote. All voters that this replica knows may have been replaced
    // while it was down, so it also searches for the leader.
    if (isAwaitingResponse) this.#context.onNoVoterReachable();
  }

  onVote(message: VoteRequest, nowMs: number): void {
    const { from, term, pre, last, transfer } = message;
    const state = this.#state;
    const isFree = transfer || !state.hasLeaderContact(nowMs);
    const mayVote =
      isSameReplica(state.vote, from) || (state.vote === undefined && state.leader === undefined);
    const isOpen = (pre && term > state.term) || (term === state.term && mayVote);
    const granted = isFree && isOpen && isUpToDate(last, state.log.end);
    if (granted && !pre) {
      state.vote = from;
      state.electionMs = state.drawElection(nowMs);
      state.options.observer?.voted?.(state.term, from);
    }
    state.outbox.messages.push({
      ...state.envelope(from),
      type: 'voteResponse',
      pre,
      term: granted ? term : state.term,
      granted,
    });
    // This replica is in contact with a leader, but the candidate is not, for example because the candidate
    // was removed from the voters while it was down. Tell the candidate which replica leads.
    if (!isFree) this.#context.hint(from);
  }

  onVoteResponse({ from, pre, granted, term }: VoteResponse, nowMs: number): void {
    const state = this.#state;
    if (state.role !== (pre ? 'prospective' : 'candidate')) return;
    if (granted && term !== state.term + (pre ? 1 : 0)) return;
    this.#votes.set(replicaName(from), granted);
    this.#count(nowMs);
  }

  onTimeoutNow({ from }: TimeoutNow, nowMs: number): void {
    const state = this.#state;
    if (!state.isElectable || state.isLeading || !isSameReplica(from, state.leader)) return;
    state.becomeCandidate();
    this.#requestVotes(false, true, nowMs);
  }

  #requestVotes(pre: boolean, transfer: boolean, nowMs: number): void {
    const state = this.#state;
    state.electionMs = state.drawRetry(nowMs);
    this.#votes.clear();
    this.#votes.set(replicaName(state.self), true);
    if (this.#count(nowMs)) return;
    for (const voter of state.voters.current) {
      if (isSameReplica(voter, state.self)) continue;
      state.outbox.messages.push({
        ...state.envelope(voter),
        type: 'vote',
        pre,
        term: (pre ? state.term + 1 : state.term) as Term,
        last: state.log.end,
        transfer,
      });
    }
  }

  #count(nowMs: number): boolean {
    const state = this.#state;
    const voters = state.voters.current;
    const yes = voters.filter((voter) => this.#votes.get(replicaName(voter)) === true).length;
    if (yes < majorityOf(voters.length)) return false;
    if (state.role === 'prospective') {
      state.becomeCandidate();
      this.#requestVotes(false, false, nowMs);
    } else this.#context.won(nowMs);
    return true;
  }
}
