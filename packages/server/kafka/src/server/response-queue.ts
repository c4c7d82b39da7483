// Encodes and sends the responses of one connection. They leave in the order of the requests, which clients
// rely on. A response is charged until the operating system has taken it, so a client that does not read
// cannot collect responses in memory.

import { CHUNK_HEAP_BYTES, MemoryMeter, SMALL_MESSAGE, type MemoryAccount } from '@tidemark/async';
import { WireWriter } from '@tidemark/codec';
import { writeInt32, type TidemarkError } from '@tidemark/core';
import { LENGTH_PREFIX_BYTES } from '@tidemark/net';
import { responseHeader, responseHeaderVersion } from '../wire/header.ts';
import type { ByteStream, OutgoingMessage } from './byte-stream.ts';
import type { Handler } from './handler.ts';

/** The fields of a request's header that its response depends on. */
export interface Header {
  readonly apiKey: number;
  readonly apiVersion: number;
  readonly correlationId: number;
}

/**
 * A position in the queue of responses, reserved in request order. `parts` is set when the response is ready.
 */
export interface Slot {
  parts?: readonly Uint8Array[];
  /** Called when the operating system has taken the response, but not if the connection ends before. */
  taken?: () => void;
}

interface ResponseListener {
  /** A response is ready. It has been written, unless it waits for an earlier one. */
  readonly onResponse: () => void;
  /** There is no memory for a response, so the connection must be closed. */
  readonly onShortage: (error: TidemarkError) => void;
}

export class ResponseQueue {
  readonly #stream: ByteStream;
  readonly #memory: MemoryAccount;
  readonly #unsent: MemoryMeter;
  readonly #listener: ResponseListener;
  readonly #slots: Slot[] = [];
  #unsentCount = 0;
  #unsentBytes = 0;

  constructor(stream: ByteStream, memory: MemoryAccount, listener: ResponseListener) {
    this.#stream = stream;
    this.#memory = memory;
    this.#unsent = new MemoryMeter(memory, SMALL_MESSAGE);
    this.#listener = listener;
  }

  /** True if the responses of all slots have been written to the stream. */
  get isEmpty(): boolean {
    return this.#slots.length === 0;
  }

  reserve(): Slot {
    const slot: Slot = {};
    this.#slots.push(slot);
    return slot;
  }

  /** The encoding begins in `buffer`, which must stay valid until the response has been taken. */
  respond(
    slot: Slot,
    api: Handler['api'],
    { apiVersion, correlationId }: Header,
    response: unknown,
    buffer?: Buffer,
  ): void {
    const writer = frameWriter(buffer);
    responseHeader.write(writer, responseHeaderVersion(api, apiVersion), { correlationId });
    api.response.write(writer, apiVersion, response);
    this.#fill(slot, writer, buffer?.length);
  }

  /** Responds without a header, as a bare SASL message requires. */
  respondBare(slot: Slot, bytes: Uint8Array): void {
    const writer = frameWriter();
    writer.bytes(bytes);
    this.#fill(slot, writer);
  }

  /** `bufferBytes` is the size of the pooled buffer with which the writer has begun. */
  #fill(slot: Slot, writer: WireWriter, bufferBytes = 0): void {
    const bytes = bufferBytes + writer.length;
    const { taken } = slot;
    if (!this.#chargeUnsent(1, bytes)) {
      if (!this.#memory.isClosed)
        this.#listener.onShortage(this.#memory.shortageError(CHUNK_HEAP_BYTES, bytes));
      return;
    }
    slot.taken = () => {
      this.#chargeUnsent(-1, -bytes);
      taken?.();
    };
    slot.parts = writer.finish();
    writeInt32(slot.parts[0]!, 0, writer.length - LENGTH_PREFIX_BYTES);
    this.#send();
    this.#listener.onResponse();
  }

  #chargeUnsent(count: number, bytes: number): boolean {
    return this.#unsent.set((this.#unsentCount += count) * CHUNK_HEAP_BYTES, (this.#unsentBytes += bytes));
  }

  /** Sends the responses whose predecessors have been sent. */
  #send(): void {
    const ready: OutgoingMessage[] = [];
    while (this.#slots[0]?.parts !== undefined) ready.push(this.#slots.shift() as OutgoingMessage);
    if (ready.length > 0) this.#stream.write(ready);
  }
}

/** Enough for most responses to Produce. */
const MIN_BUFFER_BYTES = 256;
const pooledBytes = (sizeBytes: number): Buffer => Buffer.allocUnsafe(Math.max(sizeBytes, MIN_BUFFER_BYTES));

/** Returns a writer that begins with space for the length of its message. */
function frameWriter(buffer?: Buffer): WireWriter {
  const writer = new WireWriter(pooledBytes, buffer);
  writer.int32(0);
  return writer;
}
