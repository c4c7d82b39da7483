// Restarts a server whenever it exits.
import { setTimeout } from 'node:timers/promises';
import type { ServerProcess } from './server-process.ts';

export interface RestartPolicy {
  /**
   * The server has exited with the signal or exit code `how`. Returns the backoff before the next start, in
   * ms.
   */
  readonly onExit: (how: string) => number;
  /** Starts the server again. If it resolves although the start has failed, that counts as another exit. */
  readonly restart: () => Promise<void>;
}

/**
 * Call after `server.start` has settled. Resolves after `stopped`, without stopping the server. Rejects if
 * `restart` does.
 */
export async function restartOnExit(
  server: ServerProcess,
  stopped: Promise<'aborted'>,
  { onExit, restart }: RestartPolicy,
): Promise<void> {
  for (;;) {
    const how = await Promise.race([stopped, server.ended()]);
    if (how === 'aborted') return;
    if ((await Promise.race([stopped, setTimeout(onExit(how))])) === 'aborted') return;
    if ((await Promise.race([stopped, restart()])) === 'aborted') return;
  }
}

/**
 * Resolves when the signal is aborted. Call it once and reuse the promise, because each call adds a listener
 * that stays until the abort.
 */
export function whenAborted(signal: AbortSignal): Promise<'aborted'> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve('aborted');
    signal.addEventListener('abort', () => resolve('aborted'), { once: true });
  });
}
