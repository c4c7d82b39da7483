// The replies to `Queue.request`. The value is the handler's result as JSON. If the handler has thrown, the value is the message as JSON, and a header
// has the name of the error.
import { decodeUtf8, replyTopicName } from '@tidemark/core';
import type { ConsumerRecord } from '../consumer/consumer-record.ts';
import { errorMessageWithCauses, errorMessageOf } from '../handler-outcome.ts';
import { jsonSerializer } from '../serializers.ts';
import { DataFormat } from './data-format.ts';

const ERROR_HEADER = 'tidemark.error';
const MAX_MESSAGE_CHARACTERS = 10_000;

/**
 * The handler of a request has thrown an error with this message.
 *
 * @example
 * try {
 *   await tidemark.queue('quotes').request({ item: 'tea' });
 * } catch (error) {
 *   if (!(error instanceof HandlerError)) throw error;
 *   console.error(error.errorName, error.message);
 * }
 */
export class HandlerError extends Error {
  override readonly name = 'HandlerError';
  /** The name of the handler's error, such as `RangeError`. */
  readonly errorName: string;

  constructor(message: string, errorName: string) {
    super(message);
    this.errorName = errorName;
  }
}

export interface JobReply {
  readonly value: Uint8Array | null;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Throws INVALID_RECORD if the result cannot be serialized. */
export function resultReply(queue: string, result: unknown): JobReply {
  // The work is done, so a Map inside the result must not turn it into an error.
  return { value: new DataFormat(replyTopicName(queue), { serializer: jsonSerializer }).encode(result) };
}

export function errorReply(queue: string, error: unknown): JobReply {
  const { value } = resultReply(
    queue,
    (errorMessageOf(error) || errorMessageWithCauses(error)).slice(0, MAX_MESSAGE_CHARACTERS),
  );
  return {
    value,
    headers: { [ERROR_HEADER]: error instanceof Error ? errorMessageOf(error.name) : 'Error' },
  };
}

/** Throws HandlerError. */
export function decodeJobResult(reply: ConsumerRecord<Uint8Array, Uint8Array>): unknown {
  const value = new DataFormat(reply.topic).decode(reply.valueBytes);
  const errorName = reply.header(ERROR_HEADER);
  if (errorName == null) return value;
  throw new HandlerError(errorMessageOf(value), decodeUtf8(errorName));
}
