// Runs one command of a release check in a process group of its own, and ends the whole group afterwards.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, closeSync, fstatSync, openSync, readFileSync } from 'node:fs';

/**
 * A command that runs for longer is considered hung. The longest one, `make test-all`, takes about half of
 * it.
 */
const LIMIT_MS = 3 * 3_600_000;
/** The time between SIGTERM and SIGKILL, in which a suite removes its containers. */
const GRACE_MS = 150_000;
/**
 * Starts the command beside a shell that sends SIGTERM to the group as soon as the pipe on descriptor 3
 * closes. The kernel closes that pipe even if this process is killed with SIGKILL.
 */
const GUARD = '(read _ <&3; kill -TERM 0) & exec "$@" 3<&-';

export interface CommandOptions {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  /** The file to which stdout and stderr are appended. */
  readonly log: string;
  readonly signal: AbortSignal;
}

/** Returns the output of the command. Unless the exit code is 0, rejects with the last line of the output. */
export async function runCommand(
  command: readonly string[],
  { cwd, env, log, signal }: CommandOptions,
): Promise<string> {
  signal.throwIfAborted();
  const file = openSync(log, 'a');
  appendFileSync(file, `$ ${command.join(' ')}\n`);
  const start = fstatSync(file).size;
  const child = spawn('sh', ['-c', GUARD, 'sh', ...command], {
    cwd,
    env,
    detached: true,
    stdio: ['ignore', file, file, 'pipe'],
  });
  closeSync(file);
  await once(child, 'spawn');

  let killTimer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    child.stdio[3]!.destroy();
    killTimer ??= setTimeout(() => killGroup(child.pid!), GRACE_MS);
  };
  const limitTimer = setTimeout(stop, LIMIT_MS);
  signal.addEventListener('abort', stop);
  if (signal.aborted) stop();
  await once(child, 'exit');
  signal.removeEventListener('abort', stop);
  clearTimeout(limitTimer);
  clearTimeout(killTimer);
  killGroup(child.pid!);

  signal.throwIfAborted();
  if (killTimer !== undefined)
    throw new Error(`${command[0]} did not end within ${LIMIT_MS / 60_000} minutes`);
  const output = readFileSync(log).subarray(start).toString();
  if (child.exitCode === 0) return output;
  const lastLine = output.split('\n').findLast((line) => !/^\s*$|^make(\[\d+\])?: /.test(line));
  throw new Error(lastLine ?? `${command[0]} exited with ${child.exitCode ?? child.signalCode}`);
}

function killGroup(id: number): void {
  try {
    process.kill(-id, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
