// Controls the Python or the Go library in another process, so that one test can check both. The programs in
// drivers/ read commands and print responses as lines of JSON. Their handlers pass each record or job to the
// test, and wait for its reply.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Program } from './program.ts';
import { buildProgram } from './toolchains.ts';

/** `python` is the blocking interface. */
export const LIBRARIES = ['python', 'asyncio', 'go'] as const;
export type Library = (typeof LIBRARIES)[number];

export interface Settings {
  /** Addresses, separated by commas. */
  readonly brokers: string;
  readonly caFile?: string;
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly token?: string;
  readonly sendTimeoutMs?: number;
}

export interface NewItem {
  readonly data: unknown;
  readonly key?: string;
}

/** A delivered record or job. */
export interface Item extends Required<NewItem> {
  readonly attempt: number;
  readonly partition: number;
}

export interface Failure {
  /** The class of the error without `Err` or `Error`, such as `PermissionDenied`. */
  readonly kind: string;
  readonly name: string;
  readonly message: string;
}

type Handler<Result = unknown> = (item: Item) => Result | Promise<Result>;

interface HandlerOptions {
  /** With asyncio, the handler blocks the event loop. */
  readonly blocks?: boolean;
  /** The delay before the second and last attempt of a record. */
  readonly backoffMs?: number;
  readonly deadLetterTopic?: string;
  /** How many jobs run at a time. */
  readonly concurrency?: number;
}

interface Response {
  readonly id: number;
  readonly item?: Item;
  /** Set if a handler waits for the outcome of `item`. */
  readonly call?: number;
  readonly result?: unknown;
  readonly error?: Failure;
}

interface Command {
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: Error) => void;
  readonly handler: Handler | undefined;
}

export class LibraryClient {
  readonly program: Program;
  /** The errors that have ended followers, consumers and workers. */
  readonly failures: Error[] = [];
  readonly #commands = new Map<number, Command>();
  #lastId = 0;

  constructor(program: Program) {
    this.program = program;
    program.onLine = (line) => void this.#receive(JSON.parse(line) as Response);
    program.process.on('close', () => {
      if (program.process.killed) return;
      for (const { reject } of this.#commands.values())
        reject(new Error(`the driver has ended:\n${program.stderr}`));
    });
  }

  /** With `raw`, here and in `read`, the data is the stored value in Base64. */
  send(topic: string, data: unknown, options: { key?: string; acks?: 'all' | 'leader'; raw?: true } = {}) {
    return this.#run('send', topic, { data, ...options });
  }

  /** Uses one producer for each topic. Resolves with the errors of the records that were not stored. */
  produce(topic: string, records: readonly NewItem[]): Promise<Failure[]> {
    return this.#run('produce', topic, { records }) as Promise<Failure[]>;
  }

  async read(topic: string, options: { raw?: true } = {}): Promise<unknown[]> {
    const values: unknown[] = [];
    await this.#run('read', topic, options, ({ data }) => values.push(data));
    return values;
  }

  follow(topic: string, onRecord: Handler): void {
    this.#start('read', topic, { follow: true }, onRecord);
  }

  process(topic: string, group: string, handler: Handler, options: HandlerOptions = {}): void {
    this.#start('process', topic, { group, ...options }, handler);
  }

  transform(
    topic: string,
    group: string,
    handler: Handler<readonly (NewItem & { topic: string })[]>,
    options: HandlerOptions = {},
  ): void {
    this.#start('transform', topic, { group, ...options }, handler);
  }

  /** Transforms text to upper case. It is for high rates, because its handler does not ask the test. */
  capitalize(topic: string, group: string, target: string): void {
    this.#start('capitalize', topic, { group, target });
  }

  /** Resolves with the ID of the job, which the broker derives if `job` is empty. */
  async add(queue: string, job: string, data: unknown): Promise<string> {
    return (await this.#run('add', queue, { job, data })) as string;
  }

  wait(queue: string, job: string): Promise<unknown> {
    return this.#run('wait', queue, { job });
  }

  work(queue: string, handler: Handler, options: HandlerOptions = {}): void {
    this.#start('work', queue, { concurrency: 1, ...options }, handler);
  }

  /** Throws if the program, or anything that it runs in the background, has failed. */
  requireRunning(): void {
    this.program.requireRunning();
    if (this.failures[0] !== undefined) throw this.failures[0];
  }

  until(condition: () => boolean | Promise<boolean>): Promise<void> {
    return this.program.until(() => {
      this.requireRunning();
      return condition();
    });
  }

  /** Closes the library's client. Rejects unless the program then exits cleanly. */
  async close(): Promise<void> {
    await this.#run('close', '', {});
    if ((await this.program.end()) !== 0) throw new Error(`the driver has failed:\n${this.program.stderr}`);
  }

  /** Unfinished commands never settle. */
  kill(): Promise<unknown> {
    return this.program.end('SIGKILL');
  }

  #start(operation: string, name: string, fields: object, handler?: Handler): void {
    this.#run(operation, name, fields, handler).catch((error: unknown) => this.failures.push(error as Error));
  }

  #run(operation: string, name: string, fields: object, handler?: Handler): Promise<unknown> {
    this.program.requireRunning();
    return new Promise((resolve, reject) => {
      this.#commands.set(++this.#lastId, { resolve, reject, handler });
      this.program.write([JSON.stringify({ id: this.#lastId, operation, name, ...fields })]);
    });
  }

  async #receive({ id, item, call, result, error }: Response): Promise<void> {
    const { resolve, reject, handler } = this.#commands.get(id)!;
    if (error !== undefined) reject(Object.assign(new Error(error.message), error));
    else if (item === undefined) resolve(result);
    else if (call === undefined) handler!(item);
    else {
      const reply = await Promise.resolve(item)
        .then(handler)
        .then(
          (data) => ({ data }),
          (cause: unknown) => ({ failure: String(cause) }),
        );
      this.program.write([JSON.stringify({ call, ...reply })]);
    }
  }
}

export type ConnectLibrary = (library: Library, settings: Settings) => LibraryClient;

/** Builds the drivers in `folder`. The caller must close or kill each client. */
export async function buildDrivers(folder: string): Promise<ConnectLibrary> {
  const source = (name: string) => readFileSync(new URL(`drivers/${name}`, import.meta.url), 'utf8');
  const python = await buildProgram('python', source('driver.py'), join(folder, 'python'));
  const go = await buildProgram('go', source('driver.go'), join(folder, 'go'));
  return (library, settings) => {
    const json = JSON.stringify({ sendTimeoutMs: 120_000, ...settings });
    return new LibraryClient(
      library === 'go' ? go(json) : python(library === 'python' ? 'blocking' : 'asyncio', json),
    );
  };
}
