// Runs child processes with a time limit and limited output. Processes are ended by pid.
import { spawn } from 'node:child_process';
import { basename } from 'node:path';

const MAX_OUTPUT_BYTES = 8 * 1_024 * 1_024;

export interface ChildResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly timedOut: boolean;
}

/** Waits for the process to end. After `maxMs` it gets SIGTERM, and five seconds later SIGKILL. */
export async function run(
  command: string,
  args: readonly string[],
  options: { readonly maxMs: number; readonly environment?: Readonly<Record<string, string>> },
): Promise<ChildResult> {
  const child = spawn(command, [...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ...options.environment },
  });
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].setEncoding('utf8').on('data', (text: string) => {
      if (output[name].length < MAX_OUTPUT_BYTES) output[name] += text;
    });
  }
  let timedOut = false;
  const limit = setTimeout(() => {
    timedOut = true;
    child.kill('SIGTERM');
  }, options.maxMs);
  const kill = setTimeout(() => child.kill('SIGKILL'), options.maxMs + 5_000);
  try {
    const code = await new Promise<number | null>((resolve, reject) => {
      child.on('error', reject).on('close', resolve);
    });
    return { code, ...output, timedOut };
  } finally {
    clearTimeout(limit);
    clearTimeout(kill);
  }
}

/**
 * Returns stdout. Throws with the first lines of the error output if the process fails or exceeds `maxMs`.
 */
export async function outputOf(command: string, args: readonly string[], maxMs: number): Promise<string> {
  const { code, stdout, stderr, timedOut } = await run(command, args, { maxMs });
  if (code === 0 && !timedOut) return stdout;
  const why = timedOut ? `did not finish within ${maxMs / 1_000} s` : `exited with ${code ?? 'a signal'}`;
  const lines = `${stderr}\n${stdout}`.trim().split('\n');
  throw new Error(`${basename(command)} ${why}: ${lines.slice(0, 10).join(' ')}`);
}
