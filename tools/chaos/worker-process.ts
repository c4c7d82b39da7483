// Worker processes of the tests in this folder. They are written in TypeScript and report by lines on stdout.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

/**
 * Copied before the harness replaces TMPDIR. tsx keeps its cache there, and without it a worker needs seconds
 * longer to start.
 */
export const WORKER_ENVIRONMENT = { ...process.env };

/** `stderr` is a file descriptor, or `inherit`. The worker's stdin ends with this process. */
export function startWorker(
  file: URL,
  args: readonly string[],
  stderr: number | 'inherit',
  onLine: (line: string) => void,
): ChildProcess {
  const options = ['--import=tsx', '--conditions=@tidemark/source', fileURLToPath(file)];
  const child = spawn(process.execPath, [...options, ...args], {
    env: WORKER_ENVIRONMENT,
    stdio: ['pipe', 'pipe', stderr],
  });
  createInterface({ input: child.stdout! }).on('line', onLine);
  return child;
}

/** Kills the worker if it is still running. Resolves when it has ended. */
export async function ended(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exit = once(child, 'exit');
  child.kill('SIGKILL');
  await exit;
}
