// Decompresses a gRPC message in steps, so that its memory is counted while it grows.

import { createGunzip, createInflate } from 'node:zlib';
import { status } from '@grpc/grpc-js';
import type { CallStatus } from '../grpc-internals/server-call.ts';
import { errorStatus, shorten } from './grpc-status.ts';
import { requestTooLargeError } from './message-assembler.ts';

export interface InflateListener {
  /** The decompressed message has grown by this many bytes. */
  onGrown(bytes: number): void;
  onInflated(message: Buffer): void;
  onFailed(failed: CallStatus): void;
}

/**
 * `encoding` is the header `grpc-encoding` of the call. Returns a function that stops the work, after which
 * the listener is not called.
 */
export function inflateMessage(
  compressed: Buffer,
  encoding: string,
  maxBytes: number,
  listener: InflateListener,
): () => void {
  if (encoding !== 'gzip' && encoding !== 'deflate') {
    const details = shorten(`Received message compressed with unsupported encoding "${encoding}"`);
    listener.onFailed({ code: status.UNIMPLEMENTED, details });
    return () => undefined;
  }
  const inflater = encoding === 'gzip' ? createGunzip() : createInflate();
  const parts: Buffer[] = [];
  let bytes = 0;
  let isStopped = false;
  const stop = (): void => {
    isStopped = true;
    inflater.destroy();
    parts.length = 0;
  };
  const fail = (failed: CallStatus): void => {
    if (isStopped) return;
    stop();
    listener.onFailed(failed);
  };
  inflater.on('error', () => fail({ code: status.INTERNAL, details: 'Failed to decompress message' }));
  inflater.on('data', (part: Buffer) => {
    if (isStopped) return;
    bytes += part.length;
    parts.push(part);
    if (bytes <= maxBytes) listener.onGrown(part.length);
    else fail(errorStatus(requestTooLargeError(bytes, maxBytes)));
  });
  inflater.on('end', () => {
    if (!isStopped) listener.onInflated(Buffer.concat(parts, bytes));
  });
  inflater.end(compressed);
  return stop;
}
