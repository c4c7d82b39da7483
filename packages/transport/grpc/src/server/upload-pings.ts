// Shows clients that the server is alive while they upload. Their own pings wait behind the upload, and with
// a large flow control window, the server would send nothing for a long time.

import type { Clock } from '@tidemark/core';
import type { PingedSession } from './keepalive.ts';

/**
 * Time between pings during an upload. It is shorter than the 5 s that clients wait for the response to their
 * own ping.
 */
const INTERVAL_MS = 3_000;
/** Node allows ten unanswered pings, and `keepAlive` needs one. */
const MAX_PENDING = 9;

export type OnUpload = (session: Pick<PingedSession, 'destroyed' | 'ping'> | undefined) => void;

/** Returns the function to call whenever a request has made progress. */
export function uploadPings(clock: Clock): OnUpload {
  const sessions = new WeakMap<object, { pingedMs: number; pending: number }>();
  return (session) => {
    if (session === undefined || session.destroyed) return;
    const nowMs = clock.monotonicMs();
    const state = sessions.get(session);
    if (state === undefined) sessions.set(session, { pingedMs: nowMs, pending: 0 });
    else if (nowMs - state.pingedMs >= INTERVAL_MS && state.pending < MAX_PENDING) {
      state.pingedMs = nowMs;
      state.pending += 1;
      session.ping(() => (state.pending -= 1));
    }
  };
}
