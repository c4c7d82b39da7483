// Ends streams whose session has expired or whose credential was changed, within a second. The status is
// UNAVAILABLE, after which clients resume, unless the user was deleted. A client that does not read would
// miss the error and could keep writing, so its stream is reset at the next check.

import type { ServerDuplexStream } from '@grpc/grpc-js';
import { TidemarkError, type Clock, type Timer } from '@tidemark/core';
import { errorStatus, resetCall } from '@tidemark/grpc';
import type { AnyServerCall } from './auth-interceptor.ts';
import type { TokenSession, TokenSessions } from './token-sessions.ts';

const CHECK_INTERVAL_MS = 1000;

export class StreamSessionMonitor {
  readonly #clock: Clock;
  readonly #sessions: TokenSessions;
  readonly #streams = new Map<AnyServerCall, TokenSession>();
  /** Streams that have received the error but are still open. */
  readonly #notified = new Set<AnyServerCall>();
  #timer: Timer | undefined;
  #closed = false;

  constructor(clock: Clock, sessions: TokenSessions) {
    this.#clock = clock;
    this.#sessions = sessions;
  }

  watch(call: AnyServerCall, session: TokenSession): void {
    const stream = call as ServerDuplexStream<unknown, unknown>;
    if (this.#closed || stream.cancelled) return;
    this.#streams.set(call, session);
    const forget = (): void => {
      this.#streams.delete(call);
      this.#notified.delete(call);
    };
    stream.once('cancelled', forget);
    stream.once('close', forget);
    this.#timer ??= this.#next();
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
    this.#streams.clear();
    this.#notified.clear();
  }

  #next(): Timer {
    return this.#clock.setTimer(CHECK_INTERVAL_MS, () => {
      for (const call of this.#notified) {
        this.#notified.delete(call);
        resetCall(call);
      }
      for (const [call, session] of this.#streams) {
        if (this.#sessions.isGood(session)) continue;
        this.#streams.delete(call);
        this.#notified.add(call);
        const error = this.#sessions.isRenewable(session)
          ? new TidemarkError(
              'NETWORK_EXCEPTION',
              'the login has expired or the password has changed: resume with a current token or password',
            )
          : new TidemarkError('SASL_AUTHENTICATION_FAILED', `${session.principal} was deleted`);
        (call as ServerDuplexStream<unknown, unknown>).emit('error', errorStatus(error));
      }
      this.#timer = this.#streams.size + this.#notified.size === 0 ? undefined : this.#next();
    });
  }
}
