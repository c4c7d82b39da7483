// Controls a library in another process, so that one test can check all of them. The programs in drivers/
// run its commands. Their handlers pass each record or job to the test, and wait for its reply.
import { Postpone, RetryAfter, UnrecoverableError } from '@tidemark/client';
import {
  decode,
  encode,
  type Failure,
  type Flow,
  type GroupOptions,
  type Item,
  type JobInfo,
  type Message,
  type NewItem,
  type NewJob,
  type Output,
  type Receipt,
  type Span,
  type Status,
  type WorkerOptions,
} from './driver-protocol.ts';
import type { Program } from './program.ts';

/** One call of a handler. */
export interface Call {
  /** The library has told the handler to stop. */
  isTold: boolean;
  /** What the handler writes in its transaction before it returns. */
  readonly outputs: Output[];
}

/** It can throw Node's `RetryAfter`, `Postpone` and `UnrecoverableError`, which each driver translates. */
export type Handler<Result = unknown> = (item: Item, call: Call) => Result | Promise<Result>;

interface SendOptions extends Omit<NewItem, 'data'> {
  readonly acks?: 'all' | 'leader';
  /** Here and in `read`, the topic's data is bytes. */
  readonly raw?: boolean;
  /** The caller cancels the call after this time. Node's driver ignores it. */
  readonly cancelAfterMs?: number;
}

interface Limit {
  /** The call's own time limit, or else the time after which its caller cancels it. */
  readonly limitMs?: number;
}

/** Blocking Python cannot limit a read. */
interface ReadOptions extends Limit {
  readonly raw?: boolean;
}

/** The calls that take a queue and at most a job's ID, a state or a schedule's name, with their results. */
interface QueueCalls {
  find: (JobInfo & { readonly result: unknown }) | null;
  cancel: 'cancelled' | 'finished' | 'not-found';
  runNow: boolean;
  list: JobInfo[];
  counts: Record<'waiting' | 'delayed' | 'active' | 'retrying' | 'dead', number>;
  resend: boolean;
  discard: boolean;
  resendAll: number;
  discardAll: number;
  removeCron: boolean;
  crons: { readonly name: string; readonly expression: string; readonly timeZone: string }[];
}

interface Command {
  readonly resolve: (result: never) => void;
  readonly reject: (error: Error) => void;
  readonly handler: Handler | undefined;
}

export class LibraryClient {
  readonly program: Program;
  /** The errors that have ended followers, consumers and workers. */
  readonly failures: Error[] = [];
  /** What `Settings.middleware` has reported. */
  readonly notes: string[] = [];
  readonly spans: Span[] = [];
  readonly #commands = new Map<number, Command>();
  readonly #calls = new Map<number, Call>();
  #lastId = 0;

  constructor(program: Program) {
    this.program = program;
    program.onLine = (line) => this.#receive(decode(line) as Message);
    program.process.on('close', () => {
      if (program.process.killed) return;
      for (const { reject } of this.#commands.values())
        reject(new Error(`the driver has ended:\n${program.stderr}`));
    });
  }

  send(topic: string, data: unknown, options: SendOptions = {}): Promise<Receipt> {
    return this.#run('send', topic, { data, ...options });
  }

  /** Uses one producer for each topic. Resolves with the errors of the records that were not stored. */
  produce(topic: string, records: readonly NewItem[]): Promise<Failure[]> {
    return this.#run('produce', topic, { records });
  }

  /** Sends one record with a new producer, and closes that producer within the time limit. */
  flush(topic: string, data: unknown, limit: Required<Limit>): Promise<unknown> {
    return this.#run('flush', topic, { data, ...limit });
  }

  transaction(outputs: readonly Output[]): Promise<unknown> {
    return this.#run('transaction', '', { outputs });
  }

  async readItems(topic: string, options: ReadOptions = {}): Promise<Item[]> {
    const items: Item[] = [];
    await this.#run('read', topic, options, (item) => items.push(item));
    return items;
  }

  async read(topic: string, options: ReadOptions = {}): Promise<unknown[]> {
    return (await this.readItems(topic, options)).map(({ data }) => data);
  }

  follow(topic: string, onRecord: Handler): void {
    this.#start('read', topic, { follow: true }, onRecord);
  }

  process(topic: string, group: string, handler: Handler, options: GroupOptions = {}): void {
    this.#start('process', topic, groupFields(group, options), handler);
  }

  /** One consumer processes both topics. The data of the second one is bytes. */
  processBoth(topic: string, rawTopic: string, group: string, handler: Handler): void {
    this.#start('processBoth', topic, { target: rawTopic, ...groupFields(group, {}) }, handler);
  }

  transform(
    topic: string,
    group: string,
    handler: Handler<readonly Output[]>,
    options: GroupOptions = {},
  ): void {
    this.#start('transform', topic, groupFields(group, options), async (item, call) => {
      call.outputs.push(...(await handler(item, call)));
    });
  }

  /** Transforms text to upper case. It is for high rates, because its handler does not ask the test. */
  capitalize(topic: string, group: string, target: string): void {
    this.#start('capitalize', topic, { group, target });
  }

  /** Resolves with the ID of the job, which the broker derives if `job` is empty. */
  add(
    queue: string,
    job: string,
    data: unknown,
    options: Omit<NewJob, 'job' | 'data'> = {},
  ): Promise<string> {
    return this.#run('add', queue, { job, data, ...options });
  }

  /** Adds the jobs in one call of the library. */
  addMany(queue: string, jobs: readonly NewJob[]): Promise<{ id: string; isDuplicate: boolean }[]> {
    return this.#run('addMany', queue, { records: jobs });
  }

  /** Makes one call of the library for each job, all at once. Resolves with the ID or error of each. */
  addConcurrently(queue: string, jobs: readonly NewJob[]): Promise<(string | Failure)[]> {
    return this.#run('addConcurrently', queue, { records: jobs });
  }

  /** Resolves with the ID of the root. */
  addFlow(flow: Flow): Promise<string> {
    return this.#run('addFlow', '', flow);
  }

  /** Resolves with the time of the next job, in milliseconds since the Unix epoch. */
  cron(queue: string, name: string, expression: string, data: unknown, timeZone = 'UTC'): Promise<number> {
    return this.#run('cron', queue, { argument: name, expression, data, timeZone });
  }

  call<Name extends keyof QueueCalls>(name: Name, queue: string, argument = ''): Promise<QueueCalls[Name]> {
    return this.#run(name, queue, { argument });
  }

  wait(queue: string, job: string, limit: Limit = {}): Promise<unknown> {
    return this.#run('wait', queue, { job, ...limit });
  }

  work(queue: string, handler: Handler, options: WorkerOptions = {}): void {
    this.#start('work', queue, { concurrency: 1, maxProcessingMs: HOUR_MS, ...options }, handler);
  }

  status(): Promise<Status> {
    return this.#run('status', '', {});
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

  /** Closes the library's client, and leaves the program running. */
  disconnect(): Promise<unknown> {
    return this.#run('close', '', {});
  }

  /** Closes the library's client. Rejects unless the program then exits cleanly. */
  async close(): Promise<void> {
    await this.disconnect();
    if ((await this.program.end()) !== 0) throw new Error(`the driver has failed:\n${this.program.stderr}`);
  }

  /** Unfinished commands never settle. */
  kill(): Promise<unknown> {
    return this.program.end('SIGKILL');
  }

  #start(operation: string, name: string, fields: object, handler?: Handler): void {
    this.#run(operation, name, fields, handler).catch((error: unknown) => this.failures.push(error as Error));
  }

  #run<Result>(operation: string, name: string, fields: object, handler?: Handler): Promise<Result> {
    this.program.requireRunning();
    return new Promise((resolve, reject) => {
      this.#commands.set(++this.#lastId, { resolve, reject, handler });
      this.program.write([encode({ id: this.#lastId, operation, name, ...fields })]);
    });
  }

  #receive(message: Message): void {
    if ('note' in message) this.notes.push(message.note);
    else if ('span' in message) this.spans.push(message.span);
    else if ('told' in message) this.#calls.get(message.told)!.isTold = true;
    else {
      const { resolve, reject, handler } = this.#commands.get(message.id)!;
      if ('error' in message) reject(Object.assign(new Error(message.error.message), message.error));
      else if ('item' in message) void this.#handle(handler!, message.item, message.call);
      else resolve(message.result as never);
    }
  }

  async #handle(handler: Handler, item: Item, number: number | undefined): Promise<void> {
    const call: Call = { isTold: false, outputs: [] };
    if (number === undefined) return void handler(item, call);
    this.#calls.set(number, call);
    const outcome = await (async () => ({ data: await handler(item, call) }))().catch(failedOutcome);
    this.program.write([encode({ call: number, outputs: call.outputs, ...outcome })]);
  }
}

const HOUR_MS = 3_600_000;

const groupFields = (group: string, options: GroupOptions): object => ({
  group,
  attempts: 2,
  backoffMs: 1,
  deadLetterTopic: `${group}-dead`,
  maxProcessingMs: 300_000,
  ...options,
});

function failedOutcome(cause: unknown): object {
  const failure = String(cause);
  if (cause instanceof RetryAfter || cause instanceof Postpone)
    return { failure, kind: cause.name, delayMs: cause.delayMs };
  return { failure, kind: cause instanceof UnrecoverableError ? 'Unrecoverable' : 'Error' };
}
