// Locks between the invocations of `make release-check`. A lock is a socket in Linux's abstract namespace.
// The kernel releases it when its process ends, so a crash leaves no stale lock.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';

const POLL_MS = 200;

interface Waiter {
  readonly signal: AbortSignal;
  /** Called once for each lock that another invocation holds. */
  readonly onWait: (name: string) => void;
}

/** Runs `work` while holding all named locks. Acquiring them in sorted order prevents deadlocks. */
export async function withLocks(
  scope: string,
  names: readonly string[],
  waiter: Waiter,
  work: () => Promise<void>,
): Promise<void> {
  const held: Server[] = [];
  try {
    for (const name of [...names].sort()) held.push(await acquire(scope, name, waiter));
    await work();
  } finally {
    for (const lock of held) lock.close();
  }
}

async function acquire(scope: string, name: string, { signal, onWait }: Waiter): Promise<Server> {
  const address = `\0tidemark-${createHash('sha256').update(`${scope}/${name}`).digest('hex')}`;
  for (let attempt = 0; ; attempt++) {
    const lock = createServer().listen(address);
    try {
      await once(lock, 'listening');
      return lock;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
    }
    if (attempt === 0) onWait(name);
    await pause(POLL_MS, undefined, { signal });
  }
}
