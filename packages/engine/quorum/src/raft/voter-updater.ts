// Keeps the voter with this controller's node id up to date: after a start with an empty disk it claims the
// vote for the new directory, and after a move it reports the new address. The leader decides whether and
// when that is safe (raft/src/voter-change.ts).
//
// Contract: one request at a time. The updater has no state of its own: what remains to be done follows from
// the voters in the log.

import { Sleeper } from '@tidemark/async';
import { failure, type Clock, type Failure } from '@tidemark/core';
import { isSameEndpoint, isSameReplica, type Voter, type VoterSet } from '@tidemark/raft';

export interface VoterUpdaterOptions {
  /** This node with its directory and its advertised PEER address. */
  readonly self: Voter;
  /** The voters in effect on this node. */
  readonly voters: () => VoterSet;
  /** Sends one update to the leader and resolves when it is committed or has failed. */
  readonly send: () => Promise<{ readonly ok: true } | Failure>;
  readonly clock: Clock;
  /** Delay between two requests, in ms. */
  readonly backoffMs: number;
  readonly onFatal: (cause: unknown) => void;
}

const NO_RESPONSE_YET = failure('REQUEST_TIMED_OUT', 'The active controller has not responded yet.');

export class VoterUpdater {
  readonly #options: VoterUpdaterOptions;
  readonly #sleeper: Sleeper;
  #isRunning = false;
  #lastError = NO_RESPONSE_YET;

  constructor(options: VoterUpdaterOptions) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
  }

  /** Why the latest update has not taken effect. */
  get lastError(): Failure {
    return this.#lastError;
  }

  /** Called when the voters or the leader may have changed. */
  check(): void {
    if (this.#isRunning || !this.#isNeeded()) return;
    this.#isRunning = true;
    this.#run().catch(this.#options.onFatal);
  }

  close(): void {
    this.#sleeper.close();
  }

  #isNeeded(): boolean {
    const { self, voters } = this.#options;
    const voter = voters().find(({ nodeId }) => nodeId === self.nodeId);
    if (voter === undefined || this.#sleeper.isClosed) return false;
    return !isSameReplica(voter, self) || !isSameEndpoint(voter.endpoint, self.endpoint);
  }

  async #run(): Promise<void> {
    const { send, backoffMs } = this.#options;
    // Defer the first request, because `check` is called while Raft's output is being processed, when no
    // proposal may be made.
    await this.#sleeper.sleep(0);
    while (this.#isNeeded()) {
      const response = await send();
      this.#lastError = response.ok ? NO_RESPONSE_YET : response;
      if (!response.ok) await this.#sleeper.sleep(backoffMs);
    }
    this.#isRunning = false;
  }
}
