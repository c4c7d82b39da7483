// What the Node loads need from a client library. The loads choose the keys or the partitions, so that
// all libraries write the same.

export interface Target {
  readonly acks: 'all' | '1';
  readonly addresses: readonly string[];
  readonly topic: string;
  readonly partitions: number;
  readonly keys: boolean;
}

export type BenchRecord = { readonly value: Buffer } & (
  | { readonly key: string }
  | { readonly partition: number }
);

interface Closable {
  close(): Promise<unknown>;
}

/** Has its own connections, and sends without waiting for more records. */
export interface Writer extends Closable {
  /** Resolves when all records are acknowledged. */
  send(records: readonly BenchRecord[]): Promise<unknown>;
}

export interface StreamClient {
  readonly target: Target;
  /**
   * With this many unacknowledged calls of `send`, an application does better to collect records for the next
   * call.
   */
  readonly maxPendingSends: number;
  openWriter(): Promise<Writer>;
  countRecords(): Promise<number>;
  /** Reads the whole topic from its start, and commits no offsets. */
  openReader(onValue: (value: Uint8Array) => void): Promise<Closable>;
}
