// Reads a file or standard input in chunks until it ends or the command is interrupted. The next chunk is read only on demand, so that the
// memory does not depend on the size of the input.
import { createReadStream } from 'node:fs';
import type { Readable } from 'node:stream';
import type { CommandIo } from './command-context.ts';

const FILE_CHUNK_BYTES = 256 * 1_024;

export function openInput(io: CommandIo, path: string | undefined): Readable {
  return path === undefined || path === '-'
    ? io.stdin
    : createReadStream(path, { highWaterMark: FILE_CHUNK_BYTES });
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
