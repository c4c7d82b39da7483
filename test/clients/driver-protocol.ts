// The messages between library-client.ts and the programs in drivers/. Each message is a line of JSON. A
// value that JSON lacks travels as an object with one property whose name begins with `$`.

/** Stands for each library's way to send and to recognize a tombstone. */
export const TOMBSTONE = Symbol('tombstone');

export interface Settings {
  /** Addresses, separated by commas. */
  readonly brokers: string;
  readonly caFile?: string;
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly token?: string;
  /** The token comes from a provider whose first calls fail. */
  readonly tokenFailures?: number;
  readonly sendTimeoutMs?: number;
  /** How long `close` waits for running handlers. */
  readonly closeTimeoutMs?: number;
  /**
   * The names of middleware. Each appends its name to the header `trail` of what is sent, and reports a note
   * before and after each call, such as `a: send orders` and `a: send failed`.
   */
  readonly middleware?: readonly string[];
  /** Installs the library's tracing with an OpenTelemetry SDK, which reports each ended `Span`. */
  readonly traces?: boolean;
  /**
   * Node connects to the address that a broker advertises. Its driver sends the connections for the first
   * port to the second one, as NAT would, so that they pass the test's proxy.
   */
  readonly route?: readonly [advertised: number, proxy: number];
}

/** A driver passes each value as bytes or null. */
type Headers = Readonly<Record<string, Buffer | null>>;

export interface NewItem {
  /** JSON, in which a BigInt is an integer. It can also be a Buffer, `TOMBSTONE` or NaN. */
  readonly data: unknown;
  readonly key?: string | undefined;
  readonly headers?: Headers;
}

/** A record or job in a transaction. */
export type Output = NewItem & {
  /** The serializer says "later" in this way. */
  readonly later?: 'RetryAfter' | 'Postpone' | undefined;
} & ({ readonly topic: string } | { readonly queue: string });

export interface NewJob extends NewItem {
  /** The ID. The broker derives one if it is missing or empty. */
  readonly job?: string;
  readonly delayMs?: number;
  readonly debounceMs?: number;
}

export interface Flow extends NewJob {
  readonly queue: string;
  readonly optional?: boolean;
  readonly children?: readonly Flow[];
}

/** A delivered record or job. */
export interface Item {
  readonly data: unknown;
  readonly key: string;
  readonly headers: Headers;
  readonly attempt: number;
  /** Only a record has this and the next property. */
  readonly topic: string;
  readonly partition: number;
  /** With `loadsChildren`. */
  readonly children?: readonly { readonly id: string; readonly state: string; readonly result: unknown }[];
  /** The handler has found the context variable that each handler sets. */
  readonly hasInherited?: boolean;
  /** With `traces`: the span that is active in the handler. */
  readonly spanId?: string;
}

interface HandlerOptions {
  /** With asyncio, the handler blocks the event loop. */
  readonly blocks?: boolean;
  readonly maxProcessingMs?: number;
  /** The deserializer says "later" in its first calls, with `RetryAfter` and `Postpone` in turn. */
  readonly laterTimes?: number;
}

export interface GroupOptions extends HandlerOptions {
  /** Default: 2. */
  readonly attempts?: number;
  /** The delay before the second attempt. Default: 1. */
  readonly backoffMs?: number;
  readonly deadLetterTopic?: string;
  /** Node's driver ignores it. */
  readonly member?: string;
  /** The handler gets a batch, and asks the test about one record after the other. */
  readonly inBatches?: boolean;
}

export interface WorkerOptions extends HandlerOptions {
  /** How many jobs run at a time. Default: 1. */
  readonly concurrency?: number;
  readonly loadsChildren?: boolean;
}

export interface Receipt {
  readonly partition: number;
  readonly offset: number;
}

export interface JobInfo {
  readonly id: string;
  readonly state: string;
  readonly data: unknown;
}

export interface Status {
  readonly isHealthy: boolean;
  /** In any order. `error` is empty if there is none. */
  readonly workers: readonly {
    readonly state: string;
    readonly error: string;
    readonly running: number;
    readonly abandoned: number;
  }[];
}

export interface Span {
  readonly kind: 'producer' | 'consumer';
  readonly traceId: string;
  readonly spanId: string;
  /** Empty for the root of a trace. */
  readonly parentId: string;
}

export interface Failure {
  /** The class of the error without `Err` or `Error`, such as `PermissionDenied`. */
  readonly kind: string;
  readonly name: string;
  readonly message: string;
}

/** What a driver prints. */
export type Message =
  | { readonly id: number; readonly result: unknown }
  | { readonly id: number; readonly error: Failure }
  /** With `call`, a handler waits for the test's reply. */
  | { readonly id: number; readonly item: Item; readonly call?: number }
  /** The library has told the handler of this call to stop. The handler keeps waiting. */
  | { readonly told: number }
  | { readonly note: string }
  | { readonly span: Span };

export function encode(message: unknown): string {
  return JSON.stringify(message, function (this: Record<string, unknown>, key, json: unknown) {
    const value = this[key];
    if (value instanceof Uint8Array) return { $bytes: Buffer.from(value).toString('base64') };
    if (typeof value === 'bigint') return { $integer: `${value}` };
    if (Number.isNaN(value)) return { $nan: true };
    return value === TOMBSTONE ? { $tombstone: true } : json;
  });
}

export function decode(line: string): unknown {
  return JSON.parse(line, (_, value: unknown) => {
    if (typeof value !== 'object' || value === null) return value;
    if ('$bytes' in value) return Buffer.from(value.$bytes as string, 'base64');
    if ('$integer' in value) return BigInt(value.$integer as string);
    if ('$nan' in value) return NaN;
    return '$tombstone' in value ? TOMBSTONE : value;
  });
}
