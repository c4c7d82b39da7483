// A Kafka client in its own process, which writes numbers to a topic and reads them in a consumer group.
//
// Arguments: addresses of the brokers, topic, and ms between two records. Number n goes to partition n % 3.
// The client prints `acked n` when the record is acknowledged, `failed n error` when it gives up, and
// `read n`. When its input ends, it stops writing, waits for the last acknowledgements and prints `sent` with
// the number of records. It reads until it receives SIGTERM.
import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';

export const PARTITIONS = 3;

/** The times at which numbers arrive, by partition. */
class Progress {
  readonly #lastMs = Array.from({ length: PARTITIONS }, () => NaN);
  readonly seen = new Set<number>();
  /** Numbers that arrived before. */
  again = 0;
  /** The longest time without a new number in one of the partitions. */
  longestPauseMs = 0;

  add(number: number): void {
    if (this.seen.has(number)) {
      this.again++;
      return;
    }
    this.seen.add(number);
    const nowMs = performance.now();
    const partition = number % PARTITIONS;
    const pauseMs = nowMs - this.#lastMs[partition]!;
    if (pauseMs > this.longestPauseMs) this.longestPauseMs = pauseMs;
    this.#lastMs[partition] = nowMs;
  }

  /** A new number has arrived in each partition since then. */
  hasMovedSince(ms: number): boolean {
    return this.#lastMs.every((lastMs) => lastMs > ms);
  }
}

export class ClientProcess {
  readonly name: string;
  readonly topic: string;
  readonly acked = new Progress();
  readonly read = new Progress();
  readonly failures: string[] = [];
  /** Set when the client has stopped writing. */
  sent: number | undefined;
  readonly #process: ChildProcessByStdio<Writable, Readable, null>;

  constructor(name: string, command: readonly string[], options: readonly [string, string, string]) {
    this.name = name;
    this.topic = options[1];
    const [program, ...args] = command;
    const child = spawn(program!, [...args, ...options], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    process.on('exit', () => child.kill('SIGKILL'));
    createInterface({ input: child.stdout }).on('line', (line) => this.#hear(line));
    this.#process = child;
  }

  hasMovedSince(ms: number): boolean {
    if (this.#process.exitCode !== null)
      throw new Error(`${this.name} exited with ${this.#process.exitCode}`);
    return this.acked.hasMovedSince(ms) && this.read.hasMovedSince(ms);
  }

  stopWriting(): void {
    this.#process.stdin.end();
  }

  async close(): Promise<void> {
    const exited = once(this.#process, 'exit');
    this.#process.kill('SIGTERM');
    await exited;
  }

  #hear(line: string): void {
    const [what, number] = line.split(' ', 2);
    if (what === 'acked') this.acked.add(Number(number));
    else if (what === 'read') this.read.add(Number(number));
    else if (what === 'sent') this.sent = Number(number);
    else this.failures.push(line);
  }
}
