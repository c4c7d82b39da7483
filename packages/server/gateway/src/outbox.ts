// Sends responses to a consuming client, one at a time. What arrives while the client has not yet taken the previous one is sent together.
//
// Contract: records are limited by `FlowControlCredit`. No more acknowledgements are received while the responses to earlier ones wait, so a client that
// does not read cannot fill the memory.

import type { MessageStream } from '@tidemark/api';
import type { ConsumerRecord } from '@tidemark/client';
import type { TidemarkError } from '@tidemark/core';
import {
  errorDetailFromThrown,
  type ConsumeRecordsRequestOutput,
  type ConsumeRecordsResponse,
  type ReceivedRecord,
} from '@tidemark/messages';

/** Below the limit of 4 MiB that gRPC clients have by default, unless a single record is larger. */
const MAX_MESSAGE_BYTES = 1024 * 1024;

type Bytes = Uint8Array;
export type ConsumeStream = MessageStream<ConsumeRecordsRequestOutput, ConsumeRecordsResponse>;

type Record = ConsumerRecord<Bytes, Bytes>;

interface Waiting {
  readonly id: number;
  readonly record: Record;
  readonly deliveryCount: number;
  /** Called when the client has taken the record, unless the stream has ended. */
  readonly onSent?: ((record: Record) => void) | undefined;
}

export class Outbox {
  readonly #stream: ConsumeStream;
  #records: Waiting[] = [];
  #acknowledged: number[] = [];
  #errors: ConsumeRecordsResponse[] = [];
  #sending: Promise<void> | undefined;

  constructor(stream: ConsumeStream) {
    this.#stream = stream;
  }

  record(waiting: Waiting): void {
    this.#records.push(waiting);
    this.#stream.caller.connection?.addRead(waiting.record.topic, sizeOf(waiting.record));
    this.#send();
  }

  acknowledged(ids: readonly number[]): void {
    for (const id of ids) this.#acknowledged.push(id);
    this.#respond();
  }

  error(error: TidemarkError, lostIds: readonly number[] = []): void {
    this.#errors.push({ error: errorDetailFromThrown(error), lostIds: [...lostIds] });
    this.#respond();
  }

  /** Resolves when the client has taken everything, or the stream has ended. */
  async empty(): Promise<void> {
    await this.#sending;
  }

  #respond(): void {
    this.#stream.pause();
    this.#send();
  }

  #send(): void {
    this.#sending ??= this.#sendAll();
  }

  async #sendAll(): Promise<void> {
    // Collects what else happens in this turn.
    await Promise.resolve();
    while (!this.#stream.isClosed) {
      const failed = this.#errors.shift();
      if (failed !== undefined) await this.#stream.sent(failed);
      else if (this.#records.length + this.#acknowledged.length > 0) await this.#sendNext();
      else break;
    }
    this.#sending = undefined;
    this.#stream.resume();
  }

  async #sendNext(): Promise<void> {
    const records = this.#records.splice(0, this.#fitting());
    const acknowledgedIds = this.#acknowledged;
    this.#acknowledged = [];
    await this.#stream.sent({ records: records.map(encoded), acknowledgedIds });
    for (const { record, onSent } of records) onSent?.(record);
  }

  /** The number of waiting records that fit into a message. */
  #fitting(): number {
    let bytes = 0;
    let count = 0;
    for (const { record } of this.#records) {
      bytes += sizeOf(record);
      if (count > 0 && bytes > MAX_MESSAGE_BYTES) break;
      count += 1;
    }
    return count;
  }
}

function sizeOf({ keyBytes, valueBytes, headers }: Record): number {
  let bytes = (keyBytes?.length ?? 0) + (valueBytes?.length ?? 0);
  for (const { key, value } of headers) bytes += key.length + (value?.length ?? 0);
  return bytes;
}

function encoded({ id, record, deliveryCount }: Waiting): ReceivedRecord {
  const { topic, partition, offset, timestampMs, keyBytes, valueBytes, headers } = record;
  return {
    id,
    topic,
    partition,
    offset,
    timestampMs,
    deliveryCount,
    ...(keyBytes && { key: keyBytes }),
    ...(valueBytes && { value: valueBytes }),
    headers: headers.map(({ key, value }) => ({ key, ...(value && { value }) })),
  };
}
