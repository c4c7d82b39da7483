// A child process that answers each line of JSON with one line of JSON, and exits at the end of its input.
import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';

export class LineProcess<Request, Response> {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #lines: AsyncIterator<string>;
  readonly #closed: Promise<unknown>;

  constructor([program, ...args]: readonly string[], environment = process.env) {
    this.#child = spawn(program!, args, { env: environment, stdio: ['pipe', 'pipe', 'inherit'] });
    // `request` reports a process that has ended.
    this.#child.stdin.on('error', () => undefined);
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
    this.#closed = new Promise((resolve) => this.#child.on('close', resolve));
  }

  /** Rejects if the process ends before it responds. */
  async request(request: Request): Promise<Response> {
    this.#child.stdin.write(`${JSON.stringify(request)}\n`);
    const line = await this.#lines.next();
    if (line.done === true) throw new Error(`${this.#child.spawnargs.join(' ')} has ended`);
    return JSON.parse(line.value) as Response;
  }

  /** Resolves when the process has exited. */
  async close(): Promise<void> {
    this.#child.stdin.end();
    this.#child.kill();
    await this.#closed;
  }
}
