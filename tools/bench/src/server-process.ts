// A `tidemark server` process, which is ended by pid.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

/** The `tidemark` command of this build. */
export const CLI = fileURLToPath(new URL('../../../packages/cli/dist/main.js', import.meta.url));
const START_MS = 30_000;
const STOP_MS = 30_000;

/** By listener. */
export type Addresses = Readonly<Record<'CLIENT' | 'KAFKA', string>>;

/** Parses the line that `tidemark server` prints when it is ready: `{"ready":true,"addresses":{"CLIENT":"127.0.0.1:41234"}}`. */
function addressesIn(line: string): Addresses | undefined {
  if (!line.startsWith('{')) return undefined;
  return (JSON.parse(line) as { readonly addresses?: Addresses }).addresses;
}

export class ServerProcess {
  readonly #child: ChildProcess;
  /** The addresses for clients. Rejects if the server ends or is not ready in time. */
  readonly addresses: Promise<Addresses>;

  /** `cli` is the path of the `tidemark` command, `node` that of the binary that runs it. */
  constructor(cli: string, settings: readonly string[], node = process.execPath) {
    this.#child = spawn(node, [cli, 'server', ...settings.flatMap((text) => ['--set', text])], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.addresses = this.#untilReady();
    // The caller awaits this promise. Until then, a failure must not count as an unhandled rejection.
    this.addresses.catch(() => undefined);
  }

  get pid(): number {
    return this.#child.pid!;
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    const child = this.#child;
    if (child.exitCode !== null || child.signalCode !== null || child.pid === undefined) return;
    const ended = once(child, 'exit');
    child.kill(signal);
    const kill = setTimeout(() => child.kill('SIGKILL'), STOP_MS);
    await ended;
    clearTimeout(kill);
  }

  #untilReady(): Promise<Addresses> {
    const child = this.#child;
    let errors = '';
    child.stderr!.setEncoding('utf8').on('data', (text: string) => {
      errors = (errors + text).slice(-4_096);
    });
    return new Promise((resolve, reject) => {
      const limit = setTimeout(() => {
        reject(new Error(`the server was not ready within ${START_MS / 1_000} s: ${errors}`));
      }, START_MS);
      const settle = (action: () => void): void => {
        clearTimeout(limit);
        action();
      };
      child.on('error', (error) => settle(() => reject(error)));
      child.on('exit', (code) =>
        settle(() => reject(new Error(`the server exited with ${code}: ${errors}`))),
      );
      createInterface({ input: child.stdout! }).on('line', (line) => {
        const addresses = addressesIn(line);
        if (addresses !== undefined) settle(() => resolve(addresses));
      });
    });
  }
}
