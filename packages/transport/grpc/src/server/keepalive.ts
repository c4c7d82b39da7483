// Closes the connection of a peer that has gone. Contract: any byte from the peer is a sign of life. grpc-js
// accepts only the response to its ping, which waits behind all the data that a slow reader has not taken
// yet.

import { SilenceTimer } from '@tidemark/async';
import { MAX_INT32, type Clock } from '@tidemark/core';
import { watchReads } from '../socket-reads.ts';

export interface KeepaliveLimits {
  /** The time between two pings, in ms. */
  readonly keepaliveMs: number;
  /**
   * A peer is lost if it has sent nothing for `keepaliveMs`, and a ping has been unanswered for this time, in
   * ms.
   */
  readonly keepaliveTimeoutMs: number;
  /** Connections without calls are closed after this time, in ms (`connections.max.idle.ms`). */
  readonly maxIdleMs: number;
}

export interface PingedSession {
  readonly destroyed: boolean;
  readonly remoteSettings: { readonly initialWindowSize?: number | undefined };
  ping(callback: (error: Error | null) => void): unknown;
  destroy(): void;
  once(event: 'close', listener: () => void): unknown;
}

interface ByteCounts {
  readonly bytesRead: number;
  readonly bytesWritten: number;
}

/** A peer that announces this window does not use the flow control of HTTP/2 (RFC 9113, section 5.2.2). */
const UNLIMITED_WINDOW_BYTES = MAX_INT32;
/** More than the pings and heartbeats of an idle connection. */
const MIN_BACKLOG_BYTES = 1024;
/** A check is delayed to the next of this many times in each timeout, so that connections share wake-ups. */
const STEPS_PER_TIMEOUT = 40;

/**
 * Pings the peer periodically, and destroys the session if the peer stays silent.
 *
 * A peer that does not use flow control and may still have data to read gets the longer `maxIdleMs` to
 * respond. nginx is such a peer. While its own client is slow, nginx stops reading from the broker, so it
 * does not see the ping, and on a stream without requests it sends nothing.
 */
export function keepAlive(
  clock: Clock,
  limits: KeepaliveLimits,
  session: PingedSession,
  socket: ByteCounts,
): void {
  const { keepaliveMs, keepaliveTimeoutMs, maxIdleMs } = limits;
  let sincePingMs = 0;
  let isPingPending = false;
  /**
   * Number of bytes written before the latest answered ping. The peer is known to have read at least this
   * much.
   */
  let confirmedBytes = 0;

  const ping = (): void => {
    const { bytesWritten } = socket;
    isPingPending = true;
    sincePingMs = 0;
    session.ping((error) => {
      if (error !== null) return;
      isPingPending = false;
      confirmedBytes = bytesWritten;
    });
  };
  const isLost = (silentIntervals: number): boolean => {
    const silentMs = silentIntervals * keepaliveTimeoutMs;
    if (!isPingPending || silentMs < keepaliveMs) return false;
    const mayBeBehind =
      session.remoteSettings.initialWindowSize === UNLIMITED_WINDOW_BYTES &&
      socket.bytesWritten - confirmedBytes > MIN_BACKLOG_BYTES;
    return !mayBeBehind || silentMs >= maxIdleMs;
  };
  const intervalMs = (): number => {
    const stepMs = Math.ceil(keepaliveTimeoutMs / STEPS_PER_TIMEOUT);
    const nowMs = clock.monotonicMs();
    return Math.ceil((nowMs + keepaliveTimeoutMs) / stepMs) * stepMs - nowMs;
  };
  const hasRead = watchReads(socket);
  const timer = new SilenceTimer({
    clock,
    intervalMs,
    // The socket of a destroyed session throws when it is accessed.
    hasProgressed: () => session.destroyed || hasRead(),
    isLost,
    onCheck: () => {
      sincePingMs += keepaliveTimeoutMs;
      if (session.destroyed) timer.cancel();
      else if (!isPingPending && sincePingMs >= keepaliveMs) ping();
    },
    onLost: () => session.destroy(),
  });
  session.once('close', () => timer.cancel());
}
