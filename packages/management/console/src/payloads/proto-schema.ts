// Turns `.proto` files into plain data. The parser runs in a thread of its own with limited time and memory,
// and is never loaded otherwise.

import { once } from 'node:events';
import { createRequire } from 'node:module';
import { Worker } from 'node:worker_threads';
import { DecodeError } from './decode-error.ts';

export interface ProtoField {
  readonly name: string;
  readonly isRepeated: boolean;
  /** The name of a scalar type, the names of an enum by number, or a message. */
  readonly type: string | Map<number, string> | ProtoMessage;
}

export interface ProtoMessage {
  /** Confluent's type for decimal numbers. */
  readonly isDecimal?: boolean;
  readonly fields: Map<number, ProtoField>;
  /** The nested message types, in the order of their declarations. */
  readonly nested: ProtoMessage[];
}

const MAX_HEAP_MB = 64;

/** Returns the messages of the last file, which may import the others. Rejects with DecodeError. */
export async function parseProtoFiles(
  files: readonly string[],
  signal: AbortSignal,
): Promise<readonly ProtoMessage[]> {
  const thread = new Worker(createRequire(import.meta.url).resolve('#proto-thread'), {
    workerData: files,
    env: {},
    execArgv: [],
    resourceLimits: { maxOldGenerationSizeMb: MAX_HEAP_MB },
  });
  // An error after the time limit would otherwise end the process.
  thread.on('error', () => undefined);
  try {
    return (await once(thread, 'message', { signal }))[0] as ProtoMessage[];
  } catch (cause) {
    throw new DecodeError(
      `The Protobuf schema cannot be parsed: ${cause instanceof Error ? cause.message : String(cause)}.`,
      { cause },
    );
  } finally {
    await thread.terminate();
  }
}
