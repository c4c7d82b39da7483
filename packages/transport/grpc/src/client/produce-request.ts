// Hand-written encoder for the client's produce requests. Batches are copied only once, from the buffer where
// they were encoded to the frame that grpc-js sends. `onCopied` signals that their memory can be reused.
import type { Buffer } from 'node:buffer';
import { releaseBytes, type BufferPool } from '@tidemark/core';
import { asBuffer } from '../grpc-internals/copied-message.ts';
import type { FramingMessage } from '../grpc-internals/preframed-messages.ts';
import { frameOf } from '../message-frame.ts';
import { MessageWriter, type GatheredMessage } from '../protobuf-wire.ts';

export interface ProduceEntry {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  /** Omitted if negative. */
  readonly currentLeaderEpoch: number;
  /** Consecutive batches in order. */
  readonly batches: readonly Uint8Array[];
  readonly canSplit?: boolean;
}

const ACKS_CODES = { 0: 1, 1: 2, [-1]: 3 } as const;

/** A serialized request of ProduceStream or ForwardProduce. */
export class ProduceStreamMessage implements FramingMessage {
  readonly #message: GatheredMessage;
  readonly #onCopied: () => void;
  #frames: BufferPool | undefined;
  #frame: Buffer | undefined;

  constructor(message: GatheredMessage, onCopied: () => void) {
    this.#message = message;
    this.#onCopied = onCopied;
  }

  get length(): number {
    return this.#message.byteLength;
  }

  get byteLength(): number {
    return this.#message.byteLength;
  }

  copy(target: Uint8Array, at = 0): number {
    const copied = this.#message.copy(target, at);
    this.#onCopied();
    return copied;
  }

  /**
   * Makes `frame` take its buffer from this pool. If `releaseFrame` is never called, the buffer is left to
   * the garbage collector.
   */
  useFrames(frames: BufferPool): void {
    this.#frames = frames;
  }

  frame(): Buffer | undefined {
    if (this.#frames !== undefined) this.#frame = frameOf(this, this.#frames);
    return this.#frame;
  }

  /**
   * Returns the frame's buffer to the pool. Call this only after a response has proved that the frame was
   * sent: grpc-js calls the write callback while it still buffers the frame.
   */
  releaseFrame(): void {
    if (this.#frame !== undefined) releaseBytes(this.#frame);
    this.#frame = undefined;
  }

  /** The message as the type that grpc-js declares for serialized messages. */
  asBuffer(): Buffer {
    return asBuffer(this);
  }
}

/**
 * `acks` is 0, 1, or -1 for all. `timeoutMs` is the time that the server may wait for the acks. The last
 * three arguments may be empty.
 */
export function encodeProduceStreamRequest(
  correlationId: number,
  acks: 0 | 1 | -1,
  timeoutMs: number,
  entries: readonly ProduceEntry[],
  onCopied: () => void,
  traceParent = '',
  transactionalId = '',
  queue = '',
): ProduceStreamMessage {
  const writer = new MessageWriter();
  writer.int(1, correlationId);
  writer.begin(2);
  writer.int(1, ACKS_CODES[acks]);
  writer.int(2, timeoutMs);
  for (const { topic, topicId, partition, currentLeaderEpoch, batches, canSplit = false } of entries) {
    writer.begin(3);
    writer.string(1, topic);
    writer.string(2, topicId);
    writer.int(3, partition);
    if (currentLeaderEpoch >= 0) writer.presentInt(4, currentLeaderEpoch);
    writer.bytesOf(
      5,
      batches,
      batches.reduce((sum, { length }) => sum + length, 0),
    );
    writer.bool(7, canSplit);
    writer.end();
  }
  writer.string(4, transactionalId);
  writer.string(6, queue);
  writer.end();
  writer.string(3, traceParent);
  return new ProduceStreamMessage(writer.finish(), onCopied);
}
