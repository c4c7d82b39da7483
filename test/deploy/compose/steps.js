// Test steps with time limits, and commands that end with their step. Prints a line at the start and at the
// end of each step, with the time.
import { spawn } from 'node:child_process';
import { setMaxListeners } from 'node:events';
import { performance } from 'node:perf_hooks';
import { clearTimeout, setTimeout } from 'node:timers';
import { fileURLToPath } from 'node:url';

export const REPOSITORY = fileURLToPath(new URL('../../..', import.meta.url));

const begunMs = performance.now();
const seconds = (ms) => `${(ms / 1_000).toFixed(1)} s`;

export function say(text) {
  process.stdout.write(`[${((performance.now() - begunMs) / 1_000).toFixed(1).padStart(6)} s] ${text}\n`);
}

/**
 * Runs `body(signal)`. When the time limit is exceeded or `stop` aborts, the signal aborts and the step
 * fails.
 */
export async function step(name, limitMs, stop, body) {
  stop.throwIfAborted();
  say(name);
  const since = performance.now();
  const limit = new AbortController();
  const timer = setTimeout(
    () => limit.abort(new Error(`"${name}" took more than ${seconds(limitMs)}`)),
    limitMs,
  );
  const signal = AbortSignal.any([limit.signal, stop]);
  try {
    setMaxListeners(0, signal);
    const aborted = new Promise((_, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason), { once: true });
    });
    const reported = await Promise.race([body(signal), aborted]);
    say(`  ok, ${seconds(performance.now() - since)}${reported === undefined ? '' : `: ${reported}`}`);
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Runs a command and returns its stdout. Throws with the end of its output if the exit code is not in
 * `codes`.
 * @param {readonly string[]} command
 */
export function run(
  command,
  { signal, input, environment = process.env, codes = [0], show = false, cwd } = {},
) {
  return new Promise((resolve, reject) => {
    const [file, ...args] = command;
    const child = spawn(file, args, { stdio: ['pipe', 'pipe', 'pipe'], env: environment, cwd });
    let stdout = '';
    let reported = '';
    const heard = (chunk, isResult) => {
      const text = chunk.toString();
      if (isResult) stdout += text;
      reported = (reported + text).slice(-8_192);
      if (show) process.stdout.write(text.replace(/^(?=.)/gm, '             | '));
    };
    child.stdout.on('data', (chunk) => heard(chunk, true));
    child.stderr.on('data', (chunk) => heard(chunk, false));
    child.stdin.on('error', (error) => {
      if (error.code !== 'EPIPE') reject(error);
    });
    child.stdin.end(input ?? '');
    const end = () => child.kill('SIGKILL');
    signal?.addEventListener('abort', end, { once: true });
    child.on('error', reject);
    child.on('close', (code, killedBy) => {
      signal?.removeEventListener('abort', end);
      if (codes.includes(code)) resolve({ code, stdout });
      else reject(new Error(`\`${command.join(' ')}\` exited with ${code ?? killedBy}:\n${reported}`));
    });
  });
}

export const pause = (ms, signal) =>
  new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      signal?.removeEventListener('abort', end);
      resolve();
    }, ms);
    const end = () => {
      clearTimeout(timer);
      reject(signal.reason);
    };
    signal?.addEventListener('abort', end, { once: true });
  });

const NOT_MET = 'the condition was not met';

/**
 * Repeats `probe` until it returns a value other than false or undefined. Errors count as "not yet". The last
 * one is printed when the time is up, because the step then fails without waiting for this function.
 */
export async function until(what, signal, probe, intervalMs = 250) {
  let last = NOT_MET;
  const explain = () => say(`  waited for ${what}: ${last}`);
  signal.addEventListener('abort', explain, { once: true });
  for (;;) {
    signal.throwIfAborted();
    try {
      const value = await probe();
      if (value !== undefined && value !== false) {
        signal.removeEventListener('abort', explain);
        return value;
      }
      last = NOT_MET;
    } catch (error) {
      last = error instanceof Error ? error.message : String(error);
    }
    await pause(intervalMs).then(() => undefined);
  }
}
