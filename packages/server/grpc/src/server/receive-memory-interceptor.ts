// Counts the received data of every call against the listener's memory for incoming requests. grpc-js has no API for this, so its internal
// functions for assembling and decompressing messages are replaced at the start of each call. Data is counted until a handler receives it.
// For a single message this is at the end of the request stream. Calls that are ended for lack of memory return RESOURCE_EXHAUSTED, which
// clients retry.

import { constants } from 'node:http2';
import { createGunzip, createInflate } from 'node:zlib';
import { status, type ServerInterceptor } from '@grpc/grpc-js';
import { BufferPool, releaseBytes, unpoolBytes } from '@tidemark/core';
import { occupiedBytesOf, type ReceiveAllocation, type ReceiveMemory } from '@tidemark/net';
import { logService } from '../definitions.ts';
import {
  baseCallOfHandler,
  baseCallOf,
  withoutWrapper,
  type BaseCall,
  type BaseCallListener,
} from '../grpc-internals/server-call.ts';
import { FRAME_PREFIX_BYTES } from '../message-frame.ts';
import { MessageAssembler } from './message-assembler.ts';

/**
 * Decoded requests take much more memory than their encoded form, and keep it until the call ends: a long poll with 10,000 partitions takes
 * 0.5 MB on the wire and 5 MB in memory. Produce requests are excluded. Requests of a typical size are not counted.
 */
const OBJECTS_FACTOR = 10;
const USUAL_REQUEST_BYTES = 64 * 1024;

export function receiveMemoryInterceptor(memory: ReceiveMemory, maxRequestBytes: number): ServerInterceptor {
  const unpooled = new BufferPool({ maxIdleBytes: 0 });
  return (method, intercepted) => {
    const call = baseCallOf(intercepted);
    const keeps = !method.requestStream && method.path !== logService.Produce.path;
    new ReceivedCall(call, {
      memory,
      unpooled,
      maxBytes: maxRequestBytes,
      isSingle: !method.requestStream,
      keeps,
    });
    return withoutWrapper(intercepted);
  };
}

/**
 * Assembles the messages of a request stream in pooled buffers. A handler calls this with its grpc-js call before it starts to read. It must
 * call the returned function once after each message, which releases the bytes of that message. The calls of the simulator do not
 * belong to a `CallServer`, and have no pooled messages.
 */
export function borrowMessages(call: object): () => void {
  const { decoder } = baseCallOfHandler(call);
  return decoder instanceof ReceivedCall ? decoder.lend() : () => undefined;
}

interface ReceivedCallOptions {
  readonly memory: ReceiveMemory;
  /** Never reuses a buffer, so that messages stay valid unless their handler borrows them. */
  readonly unpooled: BufferPool;
  readonly maxBytes: number;
  /** The call has a single request message, which the handler receives only after the end of the request stream. */
  readonly isSingle: boolean;
  /** The decoded message stays in memory until the call ends. */
  readonly keeps: boolean;
}

class ReceivedCall implements ReceiveAllocation {
  readonly address: string;
  readonly connection: object;
  readonly #call: BaseCall;
  readonly #memory: ReceiveMemory;
  readonly #assembler: MessageAssembler;
  readonly #options: ReceivedCallOptions;
  /** Complete messages that the handler has not received yet, in order. Compressed ones include both sizes. */
  readonly #whole: { readonly message: Buffer; bytes: number }[] = [];
  /** Messages that were passed on and not released yet, in order. A paused stream delivers them later. Undefined until `lend`. */
  #lent: Buffer[] | undefined;
  /** Size of the single message that grpc-js holds until the end of the request stream. */
  #unendedBytes = 0;
  /** Callbacks that stop the decompression of messages. Messages in the same frame are decompressed concurrently. */
  readonly #stopInflating = new Set<() => void>();
  #isDone = false;

  constructor(call: BaseCall, options: ReceivedCallOptions) {
    const { session } = call.stream;
    this.address = session?.socket?.remoteAddress ?? '';
    this.connection = session ?? call;
    this.#call = call;
    this.#memory = options.memory;
    this.#options = options;
    this.#assembler = new MessageAssembler(options.unpooled, options.maxBytes, (bytes) => this.#hold(bytes));
    call.decoder = this;
    call.decompressMessage = (message, encoding) => this.#inflated(message, encoding);
    const start = call.start.bind(call);
    call.start = (listener) => start(this.#listening(listener));
    call.stream.once('close', () => this.#end());
  }

  abandon(): void {
    this.#end();
    const details =
      'the node has no memory for more incoming requests, and this one uses the most; try again later';
    this.#call.sendStatus({ code: status.RESOURCE_EXHAUSTED, details, metadata: null });
  }

  lend(): () => void {
    this.#assembler.pool = this.#memory.buffers;
    this.#lent = [];
    return () => {
      const message = this.#lent?.shift();
      if (message !== undefined) releaseBytes(message);
    };
  }

  #hold(bytes: number): void {
    if (!this.#isDone) this.#memory.change(this, bytes);
  }

  /** Called by grpc-js for each DATA frame. */
  write(data: Buffer): Buffer[] {
    const whole = this.#isDone ? [] : this.#assembler.write(data);
    if (this.#assembler.isFragmented) {
      // Close the whole connection: the client would continue, and each frame costs CPU time even after the call has ended.
      this.#end();
      this.#call.stream.session?.destroy(undefined, constants.NGHTTP2_ENHANCE_YOUR_CALM);
    }
    // The received data has ended this call, so grpc-js must not process it further.
    if (this.#isDone) {
      for (const message of whole) releaseBytes(message);
      return [];
    }
    for (const message of whole) this.#whole.push({ message, bytes: occupiedBytesOf(message) });
    return whole;
  }

  #listening(listener: BaseCallListener): BaseCallListener {
    return {
      onReceiveMetadata: (metadata) => listener.onReceiveMetadata(metadata),
      onReceiveMessage: (message) => {
        const whole = this.#whole.shift();
        if (whole === undefined) return;
        this.#lent?.push(whole.message);
        const { bytes } = whole;
        const { isSingle, keeps } = this.#options;
        const kept = keeps ? Math.max(0, bytes - USUAL_REQUEST_BYTES) * OBJECTS_FACTOR : 0;
        const unended = isSingle ? Math.max(0, bytes - kept) : 0;
        this.#unendedBytes += unended;
        this.#hold(kept + unended - bytes);
        if (!this.#isDone) listener.onReceiveMessage(message);
      },
      onReceiveHalfClose: () => {
        this.#hold(-this.#unendedBytes);
        this.#unendedBytes = 0;
        listener.onReceiveHalfClose();
      },
      // grpc-js calls this at the end of every call, including successful ones.
      onCancel: () => {
        this.#end();
        listener.onCancel();
      },
    };
  }

  #inflated(message: Buffer, encoding: string): Buffer | Promise<Buffer> {
    const contents = message.subarray(FRAME_PREFIX_BYTES);
    if (encoding === 'identity') return contents;
    if (encoding === 'gzip' || encoding === 'deflate') return this.#inflate(contents, encoding);
    const details = `Received message compressed with unsupported encoding "${encoding}"`;
    return rejected(status.UNIMPLEMENTED, details);
  }

  #inflate(contents: Buffer, encoding: 'gzip' | 'deflate'): Promise<Buffer> {
    const whole = this.#whole.at(-1);
    return new Promise((resolve, reject) => {
      const inflater = encoding === 'gzip' ? createGunzip() : createInflate();
      const parts: Buffer[] = [];
      let bytes = 0;
      const fail = (code: status, details: string): void => {
        this.#stopInflating.delete(stop);
        inflater.destroy();
        parts.length = 0;
        reject(Object.assign(new Error(details), { code, details }));
      };
      const stop = (): void => fail(status.RESOURCE_EXHAUSTED, 'the call has ended');
      this.#stopInflating.add(stop);
      inflater.on('error', () => fail(status.INTERNAL, 'Failed to decompress message'));
      inflater.on('data', (part: Buffer) => {
        bytes += part.length;
        parts.push(part);
        if (bytes > this.#options.maxBytes) {
          const details = `Received message that decompresses to a size larger than ${this.#options.maxBytes}`;
          fail(status.RESOURCE_EXHAUSTED, details);
          return;
        }
        if (whole !== undefined) whole.bytes += part.length;
        this.#hold(part.length);
      });
      inflater.on('end', () => {
        this.#stopInflating.delete(stop);
        resolve(Buffer.concat(parts, bytes));
      });
      inflater.end(contents);
    });
  }

  #end(): void {
    if (this.#isDone) return;
    this.#isDone = true;
    this.#memory.end(this);
    this.#assembler.drop();
    // grpc-js, zlib or the handler may still read these messages.
    for (const { message } of this.#whole.splice(0)) abandon(message);
    for (const message of this.#lent?.splice(0) ?? []) abandon(message);
    for (const stop of [...this.#stopInflating]) stop();
  }
}

function abandon(message: Buffer): void {
  unpoolBytes(message);
  releaseBytes(message);
}

function rejected(code: status, details: string): Promise<never> {
  return Promise.reject(Object.assign(new Error(details), { code, details }));
}
