// Runs test files in a child process (`test-worker.js`) and supervises that process. Mocha's timeouts are not
// enough: they cannot interrupt a synchronous loop, and they cover neither the loading of a file nor the exit
// of the process.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { clearTimeout, setTimeout } from 'node:timers';
import { killProcessTrees } from './kill-process-trees.js';

/**
 * @typedef {object} Options
 * @property {readonly string[]} nodeOptions
 * @property {{ timeout: number }} mocha Options for Mocha. The timeout, in milliseconds, also applies to
 *   loading a file.
 * @property {number} graceMs Time that the process gets beyond a timeout, and for exiting after its last
 *   file.
 *
 * @typedef {object} Status What the test process last reported about itself.
 * @property {number} step Counter that increases whenever the timeout starts again.
 * @property {string} activity Completes the sentence "the test process hung ...".
 * @property {number} timeoutMs
 * @property {readonly string[]} handles
 * @property {readonly number[]} children Process IDs.
 *
 * @typedef {{ file: string, lines: string[], passed: number, failed: number, skipped: number }} Result
 */

const END_OF_FILE = /END OF FILE (\{.*\})$/;
/**
 * The reporter's counts for one file. They are not passed on, so that the only such line in a log is the
 * total.
 */
const COUNTS = /^\d+ passed, \d+ failed/;

/**
 * Runs files until `next` returns undefined. If the process dies or hangs, it is killed with its children,
 * its current file fails, and a new process continues with the next file.
 * @param {() => string | undefined} next
 * @param {Options} options
 * @returns {AsyncGenerator<Result>}
 */
export async function* runInTestProcess(next, options) {
  for (let file = next(); file !== undefined; file = next()) yield* new TestProcess(options).run(file, next);
}

class TestProcess {
  #child;
  #closed;
  #stdout;
  #graceMs;
  #watchdog;
  /** @type {Status} */
  #status;
  /** Lines that the process has printed since its last result. */
  #lines = [];
  /** Description of the first hang or crash. */
  #failure;

  /** @param {Options} options */
  constructor({ nodeOptions, mocha, graceMs }) {
    const args = [...nodeOptions, 'tools/build/test-worker.js', JSON.stringify(mocha)];
    this.#child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'pipe', 'pipe'] });
    this.#closed = once(this.#child, 'close');
    this.#graceMs = graceMs;
    const [stdin, stdout, stderr, statuses] = this.#child.stdio;
    stdin.on('error', (error) => this.#lines.push(String(error)));
    this.#stdout = createInterface({ input: stdout });
    createInterface({ input: stderr }).on('line', (line) => this.#lines.push(line));
    createInterface({ input: statuses }).on('line', (line) => this.#update(JSON.parse(line)));
    this.#update({
      step: 0,
      activity: 'while starting',
      timeoutMs: mocha.timeout,
      handles: [],
      children: [],
    });
  }

  async *run(firstFile, next) {
    let file = firstFile;
    let isFinished = false;
    let counts = { passed: 0, failed: 1, skipped: 0 };
    this.#child.stdin.write(`${file}\n`);
    for await (const line of this.#stdout) {
      const end = END_OF_FILE.exec(line);
      if (end === null) {
        if (line !== '' && !COUNTS.test(line)) this.#lines.push(line);
        continue;
      }
      const { passes: passed, failures: failed, pending: skipped, timedOut } = JSON.parse(end[1]);
      if (timedOut !== undefined) {
        counts = { passed, failed, skipped };
        this.#fail('hung', timedOut);
      }
      if (this.#failure !== undefined) break;
      yield { file, lines: this.#lines.splice(0), passed, failed, skipped };
      const following = next();
      isFinished = following === undefined;
      file = following ?? file;
      if (isFinished) this.#child.stdin.end();
      else this.#child.stdin.write(`${file}\n`);
    }
    const [code, signal] = await this.#closed;
    clearTimeout(this.#watchdog);
    if (code !== 0 || !isFinished) this.#fail(`exited with ${code ?? signal}`);
    if (this.#failure !== undefined)
      yield { file, lines: [...this.#lines, `FAILED ${file}: ${this.#failure}`], ...counts };
  }

  /** @param {Status} status */
  #update(status) {
    if (status.step !== this.#status?.step) {
      clearTimeout(this.#watchdog);
      this.#watchdog = setTimeout(
        () => this.#fail(this.#isRunning() ? 'hung' : 'exited, but a child process kept its output open'),
        status.timeoutMs + this.#graceMs,
      );
    }
    this.#status = status;
  }

  #isRunning() {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  #fail(what, { activity, handles } = this.#status) {
    if (this.#failure !== undefined) return;
    const open = handles.join(', ').replaceAll(/\s+/g, ' ') || 'none';
    this.#failure = `the test process ${what} ${activity}. Open handles: ${open}`;
    killProcessTrees([...(this.#isRunning() ? [this.#child.pid] : []), ...this.#status.children]);
    // A descendant whose parent has exited cannot be found, and could keep the pipes open forever.
    this.#stdout.close();
    for (const pipe of this.#child.stdio) pipe.destroy();
  }
}
