// A member of a share group that speaks the Kafka protocol.

import { errorName } from '@tidemark/core';
import * as messages from '../src/generated/apis.ts';
import type { RequestOf, ResponseOf } from '../src/wire/api.ts';
import type { KafkaClient } from './kafka-client.ts';

type Fetched = ResponseOf<typeof messages.shareFetch>;
type AcknowledgementBatch = RequestOf<
  typeof messages.shareAcknowledge
>['topics'][number]['partitions'][number]['acknowledgementBatches'][number];

/** An acknowledgement: first offset, last offset, and a type for all or one for each. */
export type Acknowledged = readonly [first: number, last: number, ...types: number[]];

const batchOf = ([firstOffset, lastOffset, ...acknowledgeTypes]: Acknowledged): AcknowledgementBatch => ({
  firstOffset,
  lastOffset,
  acknowledgeTypes,
});

export class ShareClient {
  readonly client: KafkaClient;
  readonly #member: { readonly groupId: string; readonly memberId: string };
  readonly #topicId: string;
  /** The epoch of the next request. */
  epoch = 0;

  constructor(client: KafkaClient, topicId: string, memberId: string, groupId = 'workers') {
    this.client = client;
    this.#topicId = topicId;
    this.#member = { groupId, memberId };
  }

  /** Fetches from partition 0, which the first request adds to the session. */
  async fetch(
    rest: Partial<RequestOf<typeof messages.shareFetch>> = {},
    acknowledgements: readonly Acknowledged[] = [],
  ): Promise<Fetched> {
    const partition = { partitionIndex: 0, acknowledgementBatches: acknowledgements.map(batchOf) };
    const isNamed = this.epoch === 0 || acknowledgements.length > 0;
    const fetched = await this.client.send(messages.shareFetch, 2, {
      ...this.#member,
      shareSessionEpoch: this.epoch,
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: 1_000_000,
      maxRecords: 500,
      topics: isNamed ? [{ topicId: this.#topicId, partitions: [partition] }] : [],
      ...rest,
    });
    if (fetched.errorCode === 0) this.epoch += 1;
    return fetched;
  }

  /** What `fetch` returned for the partition, such as `0-9 #1`, or the name of the error. */
  async take(
    rest: Partial<RequestOf<typeof messages.shareFetch>> = {},
    acknowledgements: readonly Acknowledged[] = [],
  ): Promise<string> {
    return textOf(await this.fetch(rest, acknowledgements));
  }

  /** Returns the name of the error, or `ok`. */
  async acknowledge(...acknowledgements: readonly Acknowledged[]): Promise<string> {
    const partition = { partitionIndex: 0, acknowledgementBatches: acknowledgements.map(batchOf) };
    const { errorCode, responses } = await this.client.send(messages.shareAcknowledge, 2, {
      ...this.#member,
      shareSessionEpoch: this.epoch,
      topics: acknowledgements.length === 0 ? [] : [{ topicId: this.#topicId, partitions: [partition] }],
    });
    if (errorCode !== 0) return errorName(errorCode);
    this.epoch += 1;
    return nameOf(responses[0]?.partitions[0]?.errorCode ?? 0);
  }
}

const nameOf = (code: number): string => (code === 0 ? 'ok' : errorName(code));

export function textOf({ errorCode, responses }: Fetched): string {
  if (errorCode !== 0) return errorName(errorCode);
  const partition = responses[0]?.partitions[0];
  if (partition === undefined) return '';
  if (partition.errorCode !== 0) return errorName(partition.errorCode);
  return partition.acquiredRecords
    .map(({ firstOffset, lastOffset, deliveryCount }) => `${firstOffset}-${lastOffset} #${deliveryCount}`)
    .join(', ');
}

/** The batches of the first partition. */
export const recordsOf = ({ responses }: Fetched): Buffer =>
  responses[0]!.partitions[0]!.records as unknown as Buffer;
