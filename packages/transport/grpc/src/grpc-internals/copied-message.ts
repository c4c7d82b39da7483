// Messages that are copied directly into a frame instead of being joined in a Buffer first. See README.md.

/** What grpc-js uses of a serialized message, although it declares a Buffer. */
export interface CopiedMessage {
  readonly length: number;
  readonly byteLength: number;
  /** Copies the whole message to `target`, beginning at `at`. Returns its size in bytes. */
  copy(target: Uint8Array, at?: number): number;
}

export function asBuffer(message: CopiedMessage): Buffer {
  return message as unknown as Buffer;
}

/** Casts an encoder to the type of a method definition's serializers. */
export function asSerializer<T>(encode: (value: T) => CopiedMessage): (value: T) => Buffer {
  return encode as unknown as (value: T) => Buffer;
}
