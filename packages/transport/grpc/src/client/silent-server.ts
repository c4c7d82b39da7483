// Closes the connection to a server that has stopped responding. Any byte from the server counts as a sign of
// life. The keepalive of grpc-js accepts only the response to its ping, and on a slow link both the ping and
// the response can be stuck behind large messages.

import type { Socket } from 'node:net';

/**
 * Number of checks per `silenceMs`. Silence is measured in checks instead of elapsed time, so that a pause of
 * this process does not make the server look silent.
 */
const CHECKS = 15;

/** The channel must send pings, so that a healthy server is never silent for `silenceMs`. */
export function closeWhenSilent(socket: Socket, silenceMs: number): void {
  let bytesRead = 0;
  let silentChecks = 0;
  const timer = setInterval(() => {
    // Until the first byte, the channel's timeout for connecting applies.
    silentChecks = bytesRead > 0 && socket.bytesRead === bytesRead ? silentChecks + 1 : 1;
    ({ bytesRead } = socket);
    if (silentChecks >= CHECKS) socket.destroy();
    if (socket.destroyed) clearInterval(timer);
  }, silenceMs / CHECKS).unref();
}
