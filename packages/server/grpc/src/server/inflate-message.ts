// Decompresses a gRPC message in steps, so that its memory is counted while it grows.

import { createGunzip, createInflate } from 'node:zlib';
import { status } from '@grpc/grpc-js';

export interface InflateListener {
  /** The decompressed message has grown by this many bytes. */
  onGrown(bytes: number): void;
  onInflated(message: Buffer): void;
  onFailed(code: status, details: string): void;
}

/** `encoding` is the header `grpc-encoding` of the call. Returns a function that stops the work, after which the listener is not called. */
export function inflateMessage(
  compressed: Buffer,
  encoding: string,
  maxBytes: number,
  listener: InflateListener,
): () => void {
  if (encoding !== 'gzip' && encoding !== 'deflate') {
    const details = `Received message compressed with unsupported encoding "${encoding}"`;
    listener.onFailed(status.UNIMPLEMENTED, details);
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
  const fail = (code: status, details: string): void => {
    if (isStopped) return;
    stop();
    listener.onFailed(code, details);
  };
  inflater.on('error', () => fail(status.INTERNAL, 'Failed to decompress message'));
  inflater.on('data', (part: Buffer) => {
    if (isStopped) return;
    bytes += part.length;
    parts.push(part);
    if (bytes <= maxBytes) listener.onGrown(part.length);
    else
      fail(status.RESOURCE_EXHAUSTED, `Received message that decompresses to a size larger than ${maxBytes}`);
  });
  inflater.on('end', () => {
    if (!isStopped) listener.onInflated(Buffer.concat(parts, bytes));
  });
  inflater.end(compressed);
  return stop;
}
