// Sends requests to the quorum leader, whether it is this node, another one or temporarily unknown. Contract:
// every call settles by its deadline. It is retried only if nothing happened or if it is idempotent.

import { Sleeper } from '@tidemark/async';
import { MalformedRecord } from '@tidemark/codec';
import {
  type Clock,
  failure,
  type Failure,
  isFailure,
  MAX_TIMER_MS,
  type NodeId,
  type Timer,
} from '@tidemark/core';
import type { PeerResponse, PeerRequests } from './peer-requests.ts';

export interface LeaderCallerOptions {
  readonly self: NodeId;
  /** The current leader as far as this node knows. */
  readonly leader: () => NodeId | undefined;
  readonly requests: Pick<PeerRequests, 'call'>;
  readonly clock: Clock;
  /** Delay between two attempts, in ms. */
  readonly retryBackoffMs: number;
}

/** The client request on whose behalf this node calls the leader. */
export interface CallOrigin {
  /** True if the client has disconnected or stopped waiting. */
  readonly isClosed: boolean;
  /** When the client stops waiting, in ms on the monotonic clock. */
  readonly deadlineMs?: number | undefined;
}

export interface LeaderCall<R> {
  /**
   * The client request behind this call. No attempt begins after its deadline, and no retry after its end,
   * because a late one could undo a change that the client has requested since, perhaps through another node.
   */
  readonly origin?: CallOrigin | undefined;
  /** Timeout of one attempt in ms. By default, an attempt may use all the remaining time. */
  readonly attemptMs?: number;
  /** Handles the request if this node is the leader. */
  readonly here: (timeoutMs: number) => Promise<R | Failure>;
  /** Default: the `requests` of the `LeaderCaller`. */
  readonly requests?: LeaderCallerOptions['requests'] | undefined;
  readonly kind: number;
  readonly body: () => Uint8Array;
  /** Decodes the leader's response. Throws MalformedRecord if it is invalid. */
  readonly read: (body: Uint8Array) => R | Failure;
  /**
   * What to do when the outcome of an attempt is unknown. 'repeat': retry, for idempotent requests. A
   * function determines the outcome: it returns the response if the request was executed, 'repeat' if it was
   * not and will not be, and undefined if that is unknown. Absent: the caller gets REQUEST_TIMED_OUT.
   */
  readonly inDoubt?: 'repeat' | ((timeoutMs: number) => Promise<R | 'repeat' | undefined>);
}

/** Timeout of one attempt of a read, after which it is sent again, in ms. The network can lose messages. */
export const READ_ATTEMPT_MS = 1_000;
/** How long to wait for the response of a replaced leader, in ms. */
const REPLACED_MS = 200;

export class LeaderCaller {
  readonly #options: LeaderCallerOptions;
  readonly #sleeper: Sleeper;
  /** Callbacks that notify the calls in flight to a remote leader when the leader changes. */
  readonly #watches = new Set<() => void>();

  constructor(options: LeaderCallerOptions) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
  }

  /** Sends the request to the leader and retries until the timeout, as far as that is safe. */
  async call<R extends object>(timeoutMs: number, call: LeaderCall<R>): Promise<R | Failure> {
    const { clock, retryBackoffMs } = this.#options;
    // The time that is left travels with each attempt, so the leader drops one that arrives too late.
    const deadlineMs = Math.min(clock.monotonicMs() + timeoutMs, call.origin?.deadlineMs ?? Infinity);
    // As with Kafka, a request that arrived before its client left still gets one attempt.
    if (clock.monotonicMs() >= (call.origin?.deadlineMs ?? Infinity)) return notSent;
    /**
     * The error of an earlier attempt whose outcome is unknown. It takes precedence over later errors, which
     * would wrongly tell the caller that the request had no effect.
     */
    let doubt: Failure | undefined;
    for (;;) {
      const leftMs = deadlineMs - clock.monotonicMs();
      const response = await this.#send(call, Math.min(leftMs, call.attemptMs ?? leftMs));
      if (!isFailure(response)) return response;
      if (response.error === 'REQUEST_TIMED_OUT') doubt = response;
      const isClosed = this.#sleeper.isClosed || deadlineMs - clock.monotonicMs() <= retryBackoffMs;
      if (isClosed || !(isHarmless(response) || response === doubt)) return doubt ?? response;
      if (doubt !== undefined) {
        const { inDoubt } = call;
        const found =
          typeof inDoubt === 'function' ? await inDoubt(deadlineMs - clock.monotonicMs()) : inDoubt;
        if (found === undefined) return doubt;
        if (found !== 'repeat') return found;
        if (typeof inDoubt === 'function') doubt = undefined;
      }
      await this.#sleeper.sleep(retryBackoffMs);
      if (call.origin?.isClosed === true || clock.monotonicMs() >= deadlineMs) return doubt ?? response;
    }
  }

  /** Called when the quorum leader changed or was lost. */
  leaderChanged(): void {
    for (const watch of [...this.#watches]) watch();
  }

  /** Stops retrying. */
  close(): void {
    this.#sleeper.close();
  }

  async #send<R extends object>(
    { here, kind, body, read, requests = this.#options.requests }: LeaderCall<R>,
    leftMs: number,
  ): Promise<R | Failure> {
    const { self } = this.#options;
    const leader = this.#options.leader();
    if (leader === undefined) {
      return failure(
        'NOT_CONTROLLER',
        'There is no active controller. A majority of the voters must be running.',
      );
    }
    if (leader === self) return this.#inTime(here(leftMs), leftMs);
    const response = await this.#unlessReplaced(leader, requests.call(leader, kind, body(), leftMs));
    if (!response.ok) return response;
    try {
      return read(response.body);
    } catch (error) {
      if (error instanceof MalformedRecord) return failure('CORRUPT_MESSAGE', `A response ${error.message}.`);
      throw error;
    }
  }

  /**
   * Waits for the response from `leader`. If the leader changes, waits for only `REPLACED_MS` more, in which
   * the old leader may still respond, and then resolves with REQUEST_TIMED_OUT.
   */
  #unlessReplaced(leader: NodeId, work: Promise<PeerResponse>): Promise<PeerResponse> {
    return new Promise((resolve) => {
      let timer: Timer | undefined;
      const watch = (): void => {
        if (timer !== undefined || this.#options.leader() === leader) return;
        timer = this.#options.clock.setTimer(REPLACED_MS, () => done(replaced));
      };
      const done = (response: PeerResponse): void => {
        timer?.cancel();
        this.#watches.delete(watch);
        resolve(response);
      };
      this.#watches.add(watch);
      void work.then(done);
    });
  }

  #inTime<R>(work: Promise<R>, timeoutMs: number): Promise<R | Failure> {
    const { clock } = this.#options;
    return new Promise((resolve, reject) => {
      const boundedMs = Math.min(Math.max(0, Math.floor(timeoutMs)), MAX_TIMER_MS);
      const timer = clock.setTimer(boundedMs, () => resolve(timeoutFailure(timeoutMs)));
      work.then(
        (result) => {
          timer.cancel();
          resolve(result);
        },
        (cause: unknown) => {
          timer.cancel();
          reject(cause instanceof Error ? cause : new Error(String(cause)));
        },
      );
    });
  }
}

const notSent = failure(
  'REQUEST_TIMED_OUT',
  'The deadline passed before the request was sent to the active controller.',
);
const replaced = failure(
  'REQUEST_TIMED_OUT',
  'The active controller changed before it responded. Check the metadata to see whether the command took effect.',
);

/** Errors after which a request can be sent again because it had no effect. */
const isHarmless = ({ error }: Failure): boolean =>
  error === 'NOT_CONTROLLER' || error === 'NETWORK_EXCEPTION';

export const timeoutFailure = (timeoutMs: number): Failure =>
  failure(
    'REQUEST_TIMED_OUT',
    `The operation did not complete within ${Math.round(timeoutMs)} ms. It may still complete later.`,
  );
