// Closes the connection to a server that has gone. Contract: any byte from the server is a sign of life. grpc-js
// accepts only the response to its ping, and on a slow link both wait behind large messages.

import type { Socket } from 'node:net';

/** Time is counted in checks, so that a pause of this process does not count against the server. */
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
