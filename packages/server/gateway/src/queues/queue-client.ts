// A `Queue` of the client library that runs in this process, with the identity of one caller. It has no options for the queue: callers
// repeat their calls, so an old process would undo newer changes.

import type { Caller } from '@tidemark/api';
import { connect, type ConnectOptions, type Queue, type Tidemark } from '@tidemark/client';
import { keepResultsAsBytes } from '@tidemark/client/internal';
import { connectCaller } from '../caller-connection.ts';
import type { GatewayContext } from '../context.ts';

/** Undefined is a record without a value. */
export type JobData = Uint8Array | undefined;

export interface QueueClientOptions extends Pick<ConnectOptions, 'onError' | 'sendTimeout'> {
  readonly queue: string;
}

export interface QueueClient {
  readonly tidemark: Tidemark;
  readonly queue: Queue<JobData>;
  /** Releases the client's memory in `StreamMemory`. Must be called once. */
  readonly release: () => void;
  /** Waits for pending calls for up to `timeoutMs`. Never rejects. */
  readonly close: (timeoutMs: number) => Promise<void>;
}

export const AS_BYTES = { serializer: (data: JobData) => data!, deserializer: (bytes: Uint8Array) => bytes };

/** Throws the error for the caller, for example for an invalid name. */
export function openQueueClient(
  context: GatewayContext,
  caller: Caller,
  { queue, onError = () => undefined, sendTimeout }: QueueClientOptions,
): QueueClient {
  const { connection, release } = connectCaller(context, caller);
  const { brokers, ...access } = connection;
  const config = { 'client.id': caller.clientId };
  let tidemark: Tidemark | undefined;
  const close = async (timeout: number): Promise<void> => tidemark?.close({ timeout });
  try {
    tidemark = connect(brokers, { ...access, config, onError, sendTimeout });
    const opened = tidemark.queue<JobData>(queue, AS_BYTES);
    keepResultsAsBytes(opened);
    return { tidemark, queue: opened, release, close };
  } catch (thrown) {
    release();
    void close(0);
    throw thrown;
  }
}
