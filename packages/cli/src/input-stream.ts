// Reads a file or standard input in chunks until it ends or the command is interrupted. The next chunk is
// read only on demand, so that the memory does not depend on the size of the input.
import { createReadStream } from 'node:fs';
import type { Readable } from 'node:stream';
import type { CommandIo } from './command-context.ts';
import { usageFailure } from './exit.ts';

const FILE_CHUNK_BYTES = 256 * 1_024;
const MAX_TEXT_BYTES = 1_024 * 1_024;

/** The name of an input in messages. */
export const inputName = (path = '-'): string => (path === '-' ? 'standard input' : path);

export function openInput(io: CommandIo, path = '-'): Readable {
  if (path !== '-') return createReadStream(path, { highWaterMark: FILE_CHUNK_BYTES });
  // A second reader would take the end of the stream for an empty input.
  if (io.stdin.readableDidRead) {
    throw usageFailure('standard input is needed twice', 'name a file for one of the inputs');
  }
  return io.stdin;
}

/** Reads a whole file, or standard input, as text. */
export async function readInput(
  io: CommandIo,
  path: string | undefined,
  maxBytes = MAX_TEXT_BYTES,
): Promise<string> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of openInput(io, path) as AsyncIterable<Buffer | string>) {
    const bytes = Buffer.from(chunk);
    sizeBytes += bytes.length;
    if (sizeBytes > maxBytes) {
      throw usageFailure(
        `${inputName(path)} has more than ${maxBytes} bytes, the limit for this input`,
        'check that it is the right file, or split it',
      );
    }
    chunks.push(bytes);
  }
  return Buffer.concat(chunks).toString();
}

/** Ends without an error when `stop` is aborted, even while waiting for input. */
export async function* readChunks(
  input: Readable,
  stop: AbortSignal,
): AsyncGenerator<Buffer, void, undefined> {
  const end = (): void => void input.destroy();
  stop.addEventListener('abort', end, { once: true });
  try {
    for await (const chunk of input as AsyncIterable<Buffer | string>) {
      if (stop.aborted) return;
      yield typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
    }
  } catch (error) {
    // A destroyed stream reports a premature close, which is expected here.
    if (!stop.aborted) throw error;
  } finally {
    stop.removeEventListener('abort', end);
  }
}
