// Runs the application's middleware around each write and each call of a handler.
import { inspect } from 'node:util';
import { deferred } from '@tidemark/async';
import { decodeUtf8, TidemarkError } from '@tidemark/core';
import { recordHeaders } from '../producer/producer-record.ts';
import { applicationHeaders, isTidemarkHeader, type ApplicationHeaders } from './application-headers.ts';
import type { QueueJob } from './queue-job.ts';
import { sendReceipt, type SendReceipt } from './send-receipt.ts';
import type { TopicEvent } from './topic-event.ts';
import type { BufferedWrite } from './transaction-buffer.ts';

/** A job or record that is about to be stored. */
export interface Outgoing {
  readonly kind: 'job' | 'record';
  /** The name of the topic or queue. */
  readonly topic: string;
  readonly key: string | undefined;
  /** The serialized data. Null for a tombstone, and for a job without data. */
  readonly value: Uint8Array | null;
  /** The headers without Tidemark's own. Set or delete entries before calling `next`. */
  readonly headers: Record<string, Uint8Array | string | null>;
}

/** The argument of a handler. `kind` tells the two apart. */
export type Incoming = QueueJob<unknown> | TopicEvent<unknown>;

/**
 * Code that runs around all writes and handlers of a client, for example for logs, metrics or a tenant's
 * context. The first middleware in the list is the outermost.
 *
 * @example
 * const tidemark = connect('localhost:9290', {
 *   middleware: [{
 *     send: (outgoing, next) => ((outgoing.headers['service'] = 'shop'), next()),
 *     handle: (incoming, next) => next().finally(() => console.log(incoming.topic, incoming.attempt)),
 *   }],
 * });
 */
export interface Middleware {
  /**
   * Wraps each record of `send`, and each job of `add`, `addMany`, `addFlow` and `request`, in the caller's
   * context. It must call `next`, or throw to reject the call. `next` settles when the write is stored or has
   * failed, and at once in a transaction. Writes are stored in the order of the `next` calls. The caller gets
   * the error of `next` even if the middleware catches it.
   */
  send?(outgoing: Outgoing, next: () => Promise<SendReceipt>): unknown;
  /**
   * Wraps each call of a handler, after deserialization and within the time limit. `next` calls the handler,
   * whose result becomes the job's result. The attempt fails if the middleware throws, and succeeds if it
   * returns, also without having called `next`.
   */
  handle?(incoming: Incoming, next: () => Promise<unknown>): unknown;
}

type Step<Subject, Result> = (subject: Subject, next: () => Promise<Result>) => unknown;

export class MiddlewareChain {
  readonly #send: readonly Step<Outgoing, SendReceipt>[];
  readonly #handle: readonly Step<Incoming, unknown>[];

  /** Throws INVALID_REQUEST unless `middleware` is a list of objects with a `send` or `handle` method. */
  constructor(middleware: readonly Middleware[] = []) {
    requireMiddleware(middleware);
    this.#send = middleware.flatMap((each) => each.send?.bind(each) ?? []);
    this.#handle = middleware.flatMap((each) => each.handle?.bind(each) ?? []);
  }

  get wrapsWrites(): boolean {
    return this.#send.length > 0;
  }

  handle<Argument extends Incoming>(incoming: Argument, handler: (incoming: Argument) => unknown): unknown {
    if (this.#handle.length === 0) return handler(incoming);
    let handled: Promise<unknown> | undefined;
    let hasFailed = false;
    const callHandler = async (): Promise<unknown> => {
      try {
        hasFailed = false;
        return await handler(incoming);
      } catch (error) {
        hasFailed = true;
        throw error;
      }
    };
    // A middleware may have caught the handler's error. If it has not waited for the handler, this call does.
    return run(this.#handle, incoming, () => (handled = callHandler())).then(() =>
      hasFailed ? undefined : handled,
    );
  }

  /**
   * Passes each write through the middleware, and calls `store` once all of them have come through. So a flow
   * stays atomic: if a middleware rejects one job, none is stored.
   */
  send<T>(kind: Outgoing['kind'], writes: readonly BufferedWrite[], store: () => Promise<T>): Promise<T> {
    return this.wrapsWrites ? this.#sendThrough(kind, writes, store) : store();
  }

  async #sendThrough<T>(
    kind: Outgoing['kind'],
    writes: readonly BufferedWrite[],
    store: () => Promise<T>,
  ): Promise<T> {
    const outcome = deferred();
    let stored: Promise<T> | undefined;
    let missing = writes.length;
    const arrive = async (write: BufferedWrite): Promise<SendReceipt> => {
      // Store in this turn, so that synchronous middleware keeps the order of the application's calls.
      if (--missing === 0) (stored = store()).then(() => outcome.resolve(), outcome.reject.bind(outcome));
      await outcome.promise;
      return sendReceipt(write.receipt, () => write);
    };
    const pass = async (write: BufferedWrite): Promise<void> => {
      const given = applicationHeaders(write.record.headers);
      const outgoing = toOutgoing(kind, write, given);
      let arrived: Promise<SendReceipt> | undefined;
      await run(this.#send, outgoing, async () => {
        if (arrived === undefined) applyHeaders(write, given, outgoing.headers);
        return (arrived ??= arrive(write));
      });
      if (arrived !== undefined) return;
      const text = `a middleware has not passed on a ${kind} for ${outgoing.topic}; return next(), or throw`;
      throw new TidemarkError('INVALID_REQUEST', text);
    };
    try {
      await Promise.all(writes.map(pass));
    } catch (error) {
      // The call has failed, so a late `next` must store nothing.
      missing = Infinity;
      outcome.reject(error as Error);
      throw error;
    }
    return stored!;
  }
}

function run<Subject, Result>(
  steps: readonly Step<Subject, Result>[],
  subject: Subject,
  last: () => Promise<Result>,
): Promise<unknown> {
  const from = async (at: number): Promise<Result | undefined> => {
    const step = steps[at];
    if (step === undefined) return last();
    // Outer middleware gets the result of `last`, even if an inner one does not return it.
    let result: Result | undefined;
    await step(subject, async () => (result = (await from(at + 1)) as Result));
    return result;
  };
  return from(0);
}

function toOutgoing(
  kind: Outgoing['kind'],
  { record }: BufferedWrite,
  headers: ApplicationHeaders,
): Outgoing {
  const { topic, key, value = null } = record;
  return { kind, topic, key: key ? decodeUtf8(key) : undefined, value, headers: { ...headers } };
}

/** Headers that the middleware has left alone keep their order and their repetitions. */
function applyHeaders(write: BufferedWrite, given: ApplicationHeaders, changed: Outgoing['headers']): void {
  const isKept = (key: string): boolean => changed[key] === given[key];
  const kept = write.record.headers.filter((header) => isTidemarkHeader(header) || isKept(header.key));
  const added = recordHeaders(changed).filter(({ key }) => !isKept(key));
  write.record = { ...write.record, headers: [...kept, ...added] };
}

function requireMiddleware(given: unknown): void {
  const isValid = (each: Partial<Record<keyof Middleware, unknown>> | null | undefined): boolean => {
    const methods = [each?.send, each?.handle].filter((method) => method !== undefined);
    return methods.length > 0 && methods.every((method) => typeof method === 'function');
  };
  if (Array.isArray(given) && given.every(isValid)) return;
  const text = `middleware is ${inspect(given, { depth: 1 })}; pass a list of objects with a send or handle method, such as [tracing()]`;
  throw new TidemarkError('INVALID_REQUEST', text);
}
