// Runs `tidemark server` in a child process. The data folder and the client port stay the same after a kill
// or restart. The server exits when the parent process exits.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { join, resolve as resolvePath } from 'node:path';
import { createInterface } from 'node:readline';
import { freePorts } from './free-ports.ts';

/** `host:port` by listener name. */
export interface ListenerAddresses {
  readonly CLIENT: string;
  readonly KAFKA?: string;
  readonly PEER?: string;
  readonly HTTP?: string;
  /** The web console. */
  readonly CONSOLE?: string;
}

export interface ServerOptions {
  /** Node.js options and the script of the `tidemark` command. */
  readonly command: readonly string[];
  /** The Node.js binary. Default: that of this process. */
  readonly execPath?: string | undefined;
  /** The server is killed if a start or a clean shutdown takes longer. Default: no limit. */
  readonly timeoutMs?: number;
  /**
   * By default, the server has its own session and process group, so that Ctrl-C in a terminal only reaches
   * this process, which then stops its servers. Benchmarks turn that off, because Linux can divide CPU time
   * by session.
   */
  readonly isDetached?: boolean;
  /** Further options of `tidemark server`. `settings` override them. */
  readonly args?: readonly string[];
  /**
   * Broker settings by name, or a function that returns them at each start. By default, `log.dirs` is `data`
   * in the directory, and `listeners` contains CLIENT, PEER and HTTP on free ports of 127.0.0.1, which stay
   * the same after a restart.
   */
  readonly settings?: ServerSettings | (() => ServerSettings);
  /** Default: this process's environment without TIDEMARK_ variables and NODE_OPTIONS. */
  readonly environment?: NodeJS.ProcessEnv;
  /**
   * `inherit` writes the log to this process's stderr. By default, the log is available in `stderr` and
   * `log`.
   */
  readonly stderr?: 'collect' | 'inherit';
  /** If true, the server does not keep this process running, except while it starts or stops. */
  readonly isBackground?: boolean;
  /** Called at each start with the process id. */
  readonly onSpawn?: (pid: number) => void;
  /** Called at each start when the ports are bound, before the server joins the quorum. */
  readonly onListening?: (listeners: ListenerAddresses) => void;
}

export type ServerSettings = Readonly<Record<string, string>>;

/** A line of the server's log. */
export interface LogLine {
  readonly level: string;
  readonly time: string;
  readonly msg: string;
  readonly [field: string]: unknown;
}

const MAX_STDERR_CHARACTERS = 16_384;
export const MAX_PORT_ATTEMPTS = 4;

/** True if a start failed because another process listens on one of the server's ports. */
export const isPortInUse = (error: unknown): boolean => String(error).includes('the port is in use');

/** The script of the `tidemark` command in a built checkout of any version. */
export const cliOf = (checkout: string): string => resolvePath(checkout, 'packages/cli/dist/main.js');

/** Running servers are killed when this process exits, because a frozen one would not notice the exit. */
const running = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

export class ServerProcess {
  /** The server's working directory. `dispose` removes it. */
  readonly directory: string;
  readonly #options: ServerOptions;
  readonly #reservation = new AbortController();
  #defaultListeners: Promise<string> | undefined;
  #process: ChildProcess | undefined;
  #listeners: ListenerAddresses | undefined;
  #stderr = '';
  #log: LogLine[] = [];

  constructor(directory: string, options: ServerOptions) {
    this.directory = directory;
    this.#options = options;
  }

  get dataDirectory(): string {
    return join(this.directory, 'data');
  }

  /** The server's current addresses, or the last ones if it has exited. */
  get listeners(): ListenerAddresses {
    if (this.#listeners === undefined) throw new Error('the server has not been started');
    return this.#listeners;
  }

  /** The address for `--brokers`. */
  get address(): string {
    return this.listeners.CLIENT;
  }

  get pid(): number {
    const pid = this.#process?.pid;
    if (pid === undefined) throw new Error('the server is not running');
    return pid;
  }

  get isRunning(): boolean {
    const child = this.#process;
    return child !== undefined && child.exitCode === null && child.signalCode === null;
  }

  /** The last 16,384 characters of the log. */
  get stderr(): string {
    return this.#stderr;
  }

  /** The log lines since the first start. */
  get log(): readonly LogLine[] {
    return this.#log;
  }

  /** Returns `log` and empties it, so that it does not grow in a long run. */
  takeLog(): readonly LogLine[] {
    return this.#log.splice(0);
  }

  /**
   * Resolves when the server is ready for clients. If it exits earlier, rejects with the end of its log.
   * `command` selects another build.
   */
  async start(command = this.#options.command): Promise<void> {
    const {
      execPath = process.execPath,
      isDetached = true,
      args = [],
      settings,
      environment = cleanEnvironment(),
      stderr = 'collect',
    } = this.#options;
    const chosen: Record<string, string> = {
      'log.dirs': this.dataDirectory,
      ...(typeof settings === 'function' ? settings() : settings),
    };
    chosen['listeners'] ??= await (this.#defaultListeners ??= this.#reserveListeners());
    const flags = Object.entries(chosen).flatMap(([name, value]) => ['--set', `${name}=${value}`]);
    // Nothing else is awaited before the process exists, so that a `kill` right after this call finds it.
    mkdirSync(this.directory, { recursive: true });
    const child = spawn(execPath, [...command, 'server', '--end-with-parent', ...args, ...flags], {
      detached: isDetached,
      stdio: ['ignore', 'pipe', stderr === 'inherit' ? 'inherit' : 'pipe', 'ipc'],
      cwd: this.directory,
      env: environment,
    });
    this.#process = child;
    running.add(child);
    child.on('exit', () => running.delete(child));
    if (child.pid !== undefined) this.#options.onSpawn?.(child.pid);
    if (child.stderr !== null)
      createInterface({ input: child.stderr }).on('line', (line) => this.#hear(line));
    this.#listeners = await this.#withTimeout(child, this.#ready(child));
    if (this.#options.isBackground === true) setHeld(child, false);
  }

  /**
   * Starts the server, after a clean shutdown if it is running. Retries if another process has briefly taken
   * one of its ports.
   */
  async restart(command?: readonly string[]): Promise<void> {
    if (this.isRunning) await this.stop();
    for (let attempt = 1; ; attempt++) {
      try {
        await this.start(command);
        return;
      } catch (error) {
        if (!isPortInUse(error) || attempt === MAX_PORT_ATTEMPTS) throw error;
      }
    }
  }

  /** Suspends the process (SIGSTOP) until `resume`, as if its machine had stopped. */
  freeze(): void {
    process.kill(this.pid, 'SIGSTOP');
  }

  resume(): void {
    process.kill(this.pid, 'SIGCONT');
  }

  /** Sends SIGTERM, also to a frozen process, and resolves with the exit code of the clean shutdown. */
  async stop(): Promise<number | null> {
    return this.#end('SIGTERM');
  }

  /** Sends SIGKILL. Data that is not on disk may be lost. */
  async kill(): Promise<void> {
    await this.#end('SIGKILL');
  }

  /** Resolves with the signal or exit code when the server has exited. */
  async ended(): Promise<string> {
    const child = this.#process;
    if (child === undefined) return 'nothing';
    if (child.exitCode === null && child.signalCode === null) await once(child, 'exit');
    return child.signalCode ?? `exit code ${child.exitCode}`;
  }

  /** Kills the server if it is running, and removes its directory. */
  async dispose(): Promise<void> {
    await this.#end('SIGKILL');
    this.#reservation.abort();
    await rm(this.directory, { recursive: true, force: true });
  }

  async #reserveListeners(): Promise<string> {
    const [client, peer, http] = await freePorts(3, this.#reservation.signal);
    return `CLIENT://127.0.0.1:${client},PEER://127.0.0.1:${peer},HTTP://127.0.0.1:${http}`;
  }

  #hear(line: string): void {
    this.#stderr = `${this.#stderr}${line}\n`.slice(-MAX_STDERR_CHARACTERS);
    if (/^\{.*\}$/.test(line)) this.#log.push(JSON.parse(line) as LogLine);
  }

  /** Kills the child if `work` takes longer than `timeoutMs`. `work` must settle when the child exits. */
  #withTimeout<T>(child: ChildProcess, work: Promise<T>): Promise<T> {
    const { timeoutMs } = this.#options;
    if (timeoutMs === undefined) return work;
    const timer = setTimeout(() => {
      this.#hear(`the server was killed after ${timeoutMs} ms`);
      child.kill('SIGKILL');
    }, timeoutMs);
    return work.finally(() => clearTimeout(timer));
  }

  #ready(child: ChildProcess): Promise<ListenerAddresses> {
    return new Promise((resolve, reject) => {
      child.on('message', (message) => {
        const { listening } = message as { readonly listening?: ListenerAddresses };
        if (listening !== undefined) this.#options.onListening?.(listening);
      });
      createInterface({ input: child.stdout! }).on('line', (line) => {
        if (line.startsWith('{')) resolve((JSON.parse(line) as { addresses: ListenerAddresses }).addresses);
      });
      child.on('error', reject);
      // Wait for `close` instead of `exit`, so that the whole log has been read.
      child.on('close', (code, signal) => {
        const log = this.#stderr === '' ? '' : `:\n${this.#stderr}`;
        reject(new Error(`the server exited with ${code ?? signal} before it was ready${log}`));
      });
    });
  }

  async #end(signal: NodeJS.Signals): Promise<number | null> {
    // If a concurrent `start` is still waiting for its ports, let it spawn the process first, so that the
    // signal reaches that process.
    if (!this.isRunning && this.#defaultListeners !== undefined) await this.#defaultListeners;
    const child = this.#process;
    this.#process = undefined;
    if (child === undefined) return null;
    if (child.exitCode !== null || child.signalCode !== null) return child.exitCode;
    setHeld(child, true);
    const ended = once(child, 'close');
    child.kill(signal);
    // A frozen process handles no signal except SIGKILL until it continues.
    if (signal !== 'SIGKILL') child.kill('SIGCONT');
    await this.#withTimeout(child, ended);
    return child.exitCode;
  }
}

/** Sets whether the child process and its pipes keep this process running. */
function setHeld(child: ChildProcess, isHeld: boolean): void {
  const change = isHeld ? 'ref' : 'unref';
  child[change]();
  child.channel?.[change]();
  for (const pipe of [child.stdout, child.stderr]) (pipe as Socket | null)?.[change]();
}

/**
 * Returns an environment without Tidemark settings, so that the developer's settings do not affect servers
 * under test.
 */
export function cleanEnvironment(): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(([name]) => !/^TIDEMARK_|^NODE_OPTIONS$/.test(name));
  return Object.fromEntries(kept);
}
