import type { Socket } from 'node:net';

/**
 * Resets a TCP connection, or closes it if it is already ending. Use this instead of `resetAndDestroy`, which
 * can leave a handle open, so that the process never exits.
 */
export function resetConnection(socket: Pick<Socket, 'writable' | 'resetAndDestroy' | 'destroy'>): void {
  // oxlint-disable-next-line tidemark/no-restricted-syntax -- This is the one guarded call.
  if (socket.writable) socket.resetAndDestroy();
  else socket.destroy();
}
