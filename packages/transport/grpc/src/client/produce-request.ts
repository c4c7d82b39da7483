// Hand-written encoder for the client's produce requests. Batches are copied only once, from the buffer where
// they were encoded to the frame that grpc-js sends. `onCopied` signals that their memory can be reused.
import type { Buffer } from 'node:buffer';
import { releaseBytes, type BufferPool } from '@tidemark/core';
import {
  AcksValue,
  ProducePartitionField,
  ProduceRequestField,
  ProduceStreamRequestField,
} from '../generated/wire-numbers.ts';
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

const ACKS_CODES = { 0: AcksValue.ACKS_NONE, 1: AcksValue.ACKS_LEADER, [-1]: AcksValue.ACKS_ALL } as const;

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
  writer.int(ProduceStreamRequestField.correlationId, correlationId);
  writer.begin(ProduceStreamRequestField.request);
  writer.int(ProduceRequestField.acks, ACKS_CODES[acks]);
  writer.int(ProduceRequestField.timeoutMs, timeoutMs);
  for (const { topic, topicId, partition, currentLeaderEpoch, batches, canSplit = false } of entries) {
    writer.begin(ProduceRequestField.partitions);
    writer.string(ProducePartitionField.topic, topic);
    writer.string(ProducePartitionField.topicId, topicId);
    writer.int(ProducePartitionField.partition, partition);
    if (currentLeaderEpoch >= 0)
      writer.presentInt(ProducePartitionField.currentLeaderEpoch, currentLeaderEpoch);
    writer.bytesOf(
      ProducePartitionField.batches,
      batches,
      batches.reduce((sum, { length }) => sum + length, 0),
    );
    writer.bool(ProducePartitionField.canSplit, canSplit);
    writer.end();
  }
  writer.string(ProduceRequestField.transactionalId, transactionalId);
  writer.string(ProduceRequestField.queue, queue);
  writer.end();
  writer.string(ProduceStreamRequestField.traceparent, traceParent);
  return new ProduceStreamMessage(writer.finish(), onCopied);
}
