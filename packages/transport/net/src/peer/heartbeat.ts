// Detects that the other side of a connection is silent: its process stopped, its host is lost, or the
// connection is half-open. Both sides send a sign of life several times per timeout, regardless of other
// data.

import { SilenceTimer } from '@tidemark/async';
import type { Clock } from '@tidemark/core';

const BEATS_PER_TIMEOUT = 4;

export interface HeartbeatOptions {
  readonly clock: Clock;
  /** The other side is lost after this time without data, in ms. It is detected up to a quarter earlier. */
  readonly silenceMs: number;
  /** Sends a sign of life. */
  readonly beat: () => void;
  readonly onSilent: () => void;
}

/** Call this function when the handshake has arrived, which is the first sign of life. */
export function startHeartbeat({ clock, silenceMs, beat, onSilent }: HeartbeatOptions): SilenceTimer {
  const timer = new SilenceTimer({
    clock,
    intervalMs: silenceMs / BEATS_PER_TIMEOUT,
    isLost: (silentIntervals) => silentIntervals >= BEATS_PER_TIMEOUT - 1,
    onCheck: beat,
    onLost: onSilent,
  });
  timer.heard();
  return timer;
}
