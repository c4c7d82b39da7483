// A record with undecoded key, value and headers.

export interface HeaderView {
  readonly key: string;
  readonly value: Uint8Array | null;
}

export interface RecordView {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** Milliseconds since the Unix epoch. */
  readonly timestampMs: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly HeaderView[];
}
