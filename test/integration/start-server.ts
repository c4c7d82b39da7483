// Starts real processes for integration tests: `tidemark server` with its own directory on free ports, and
// `tidemark` commands. Tests use the build in `packages/cli/dist`.
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtemp } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { cleanEnvironment, ServerProcess as Server } from '@tidemark/launcher';

export { cleanEnvironment };

/** In `make test`, this is a bundle that starts faster. */
export const CLI = createRequire(import.meta.url).resolve('@tidemark/cli/command');

export interface ServerOptions {
  /** Broker settings by name. `listeners` and `log.dirs` have defaults. */
  readonly settings?: Readonly<Record<string, string>>;
  /** The file of the `tidemark` command. Default: `CLI`. */
  readonly cli?: string;
  /** Node.js options, such as `--cpu-prof`. */
  readonly nodeOptions?: readonly string[];
  /** Additional environment variables. */
  readonly environment?: Readonly<Record<string, string>> | undefined;
}

/** Tells the launcher to run this build. */
export function processOptions({ cli = CLI, nodeOptions = [], environment }: ServerOptions): {
  command: string[];
  environment: NodeJS.ProcessEnv;
} {
  return { command: [...nodeOptions, cli], environment: { ...cleanEnvironment(), ...environment } };
}

/** A `tidemark server` process of this build. */
export class ServerProcess extends Server {
  constructor(directory: string, options: ServerOptions) {
    super(directory, { ...options, ...processOptions(options) });
  }

  /** Runs `tidemark ARGS --brokers ...` in this process. */
  cli(args: readonly string[], input?: string | Uint8Array): Promise<CommandResult> {
    return runInProcess([...args, '--brokers', this.address], input);
  }
}

/** Starts a server and waits until it accepts clients. The caller must call `dispose`. */
export async function startServer(options: ServerOptions = {}): Promise<ServerProcess> {
  const directory = await mkdtemp(join(tmpdir(), 'tidemark-test-'));
  const server = new ServerProcess(directory, options);
  try {
    await server.start();
  } catch (error) {
    await server.dispose();
    throw error;
  }
  return server;
}

export interface CommandResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunningCommand {
  readonly process: ChildProcess;
  readonly result: Promise<CommandResult>;
}

/** Starts `tidemark ARGS...` with `input` as stdin. Without `input`, stdin is empty. */
export function startCommand(
  args: readonly string[],
  options: {
    readonly input?: string | Uint8Array;
    /** Keep stdin open, so that the test can write to it. */
    readonly interactive?: boolean;
    readonly environment?: Readonly<Record<string, string>>;
  } = {},
): RunningCommand {
  const { input, interactive = false } = options;
  const child = spawn(process.execPath, [CLI, ...args], {
    stdio: [input === undefined && !interactive ? 'ignore' : 'pipe', 'pipe', 'pipe'],
    env: { ...cleanEnvironment(), ...options.environment },
  });
  const out: Buffer[] = [];
  const errors: Buffer[] = [];
  child.stdout!.on('data', (chunk: Buffer) => out.push(chunk));
  child.stderr!.on('data', (chunk: Buffer) => errors.push(chunk));
  if (input !== undefined) {
    // A command that ends before it has read all input closes the pipe. Its exit code shows whether it
    // failed.
    child.stdin!.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EPIPE') throw error;
    });
    child.stdin!.end(input);
  }
  const result = new Promise<CommandResult>((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code) =>
      resolve({ code, stdout: Buffer.concat(out).toString(), stderr: Buffer.concat(errors).toString() }),
    );
  });
  return { process: child, result };
}

export function runCommand(...parameters: Parameters<typeof startCommand>): Promise<CommandResult> {
  return startCommand(...parameters).result;
}

/**
 * Like `runCommand`, but without the cost of a process. Not for commands that need signals, real pipes, or a
 * process of their own.
 */
export async function runInProcess(
  args: readonly string[],
  input: string | Uint8Array = '',
  environment: Readonly<Record<string, string>> = {},
): Promise<CommandResult> {
  const { Interruption, runCommandLine } = await import('@tidemark/cli');
  const stdin = Readable.from([Buffer.from(input)], { objectMode: false });
  const [stdout, stderr] = [new PassThrough(), new PassThrough()];
  const [out, errors] = [text(stdout), text(stderr)];
  const code = await runCommandLine(args, { stdin, stdout, stderr, environment }, new Interruption());
  stdout.end();
  stderr.end();
  return { code, stdout: await out, stderr: await errors };
}
