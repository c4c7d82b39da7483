// Closes the connection to a server that has stopped responding. Any byte from the server counts as a sign of
// life. The keepalive of grpc-js accepts only the response to its ping, and on a slow link both the ping and
// the response can be stuck behind large messages.

import type { Socket } from 'node:net';
import { SilenceTimer } from '@tidemark/async';
import type { Timer } from '@tidemark/core';
import { watchReads } from '../socket-reads.ts';

const CHECKS_PER_TIMEOUT = 15;

/** An idle connection must not keep the process running. */
function setBackgroundTimer(delayMs: number, callback: () => void): Timer {
  const timer = setTimeout(callback, delayMs).unref();
  return { cancel: () => clearTimeout(timer) };
}

/** The channel must send pings, so that a healthy server is never silent for `silenceMs`. */
export function closeWhenSilent(socket: Socket, silenceMs: number): void {
  const timer = new SilenceTimer({
    clock: { setTimer: setBackgroundTimer },
    intervalMs: silenceMs / CHECKS_PER_TIMEOUT,
    hasProgressed: watchReads(socket),
    // Until the first byte, the channel's timeout for connecting applies.
    isLost: (silentIntervals) => socket.bytesRead > 0 && silentIntervals >= CHECKS_PER_TIMEOUT - 1,
    onCheck: () => {
      if (socket.destroyed) timer.cancel();
    },
    onLost: () => socket.destroy(),
  });
}
