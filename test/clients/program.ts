// A running program, with the lines that it has printed.
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { createInterface } from 'node:readline';
import { until } from '../eventually.ts';

export class Program {
  readonly process: ChildProcessWithoutNullStreams;
  readonly lines: string[] = [];
  stderr = '';
  onLine: ((line: string) => void) | undefined;
  #hasEnded = false;

  constructor(
    [command, ...args]: readonly string[],
    cwd: string,
    variables: Readonly<Record<string, string>> = {},
  ) {
    // The libraries of gRPC would send their calls to a proxy that the environment names.
    this.process = spawn(command!, args, {
      cwd,
      env: { ...process.env, no_grpc_proxy: 'localhost', ...variables },
    });
    createInterface({ input: this.process.stdout }).on('line', (line) => {
      this.lines.push(line);
      this.onLine?.(line);
    });
    this.process.stderr.on('data', (chunk) => (this.stderr += String(chunk)));
    this.process.stdin.on('error', (error) => (this.stderr += `its input failed: ${error.message}\n`));
    this.process.on('close', () => (this.#hasEnded = true));
  }

  write(lines: readonly string[]): void {
    this.process.stdin.write(lines.map((line) => `${line}\n`).join(''));
  }

  requireRunning(): void {
    if (this.#hasEnded) throw new Error(`${this.process.spawnargs.join(' ')} has ended:\n${this.stderr}`);
  }

  /** Rejects if the program ends before `condition` is true. Each error shows the program's last output. */
  async until(condition: () => boolean | Promise<boolean>): Promise<void> {
    try {
      await until(async () => {
        if (await condition()) return true;
        this.requireRunning();
        return false;
      });
    } catch (cause) {
      const output = [...this.lines.slice(-5), this.stderr.slice(-1_000)].join('\n');
      throw new Error(`waited for ${String(condition)}: ${String(cause)}\n${output}`, { cause });
    }
  }

  /** Ends the input, sends the signal if there is one, and returns the exit code. */
  async end(signal?: NodeJS.Signals): Promise<number | null> {
    this.process.stdin.end();
    if (signal !== undefined) this.process.kill(signal);
    await this.until(() => this.#hasEnded);
    return this.process.exitCode;
  }
}
