// A transactional producer that speaks the Kafka protocol, either like clients since Kafka 4.0 or like
// earlier ones.

import { errorName } from '@tidemark/core';
import { BatchBuilder } from '@tidemark/record';
import * as messages from '../src/generated/apis.ts';
import type { KafkaClient } from './kafka-client.ts';
import { isLoading } from './kafka-member.ts';

/**
 * Versions of the requests. Transaction version 2 begins with Produce 12, EndTxn 5 and TxnOffsetCommit 5
 * (KIP-890).
 */
const VERSIONS = {
  0: { produce: 11, end: 4, offsets: 4 },
  2: { produce: 12, end: 5, offsets: 5 },
} as const;

export class TransactionalProducer {
  readonly #client: KafkaClient;
  readonly transactionalId: string;
  readonly #versions: (typeof VERSIONS)[0 | 2];
  producerId = -1;
  producerEpoch = -1;
  /** The next sequence number by partition. */
  #sequences = new Map<string, number>();

  constructor(client: KafkaClient, transactionalId: string, transactionVersion: 0 | 2 = 2) {
    this.#client = client;
    this.transactionalId = transactionalId;
    this.#versions = VERSIONS[transactionVersion];
  }

  /**
   * Finds the coordinator and gets an ID and epoch, like `initTransactions`. Retries until an earlier
   * transaction is aborted.
   */
  async init(): Promise<void> {
    for (;;) {
      const found = await this.#client.send(messages.findCoordinator, 6, {
        keyType: 1,
        coordinatorKeys: [this.transactionalId],
      });
      const code = found.coordinators![0]!.errorCode;
      const { errorCode, producerId, producerEpoch } =
        code === 0
          ? await this.#client.send(messages.initProducerId, 5, {
              transactionalId: this.transactionalId,
              transactionTimeoutMs: 60_000,
              producerId: -1,
              producerEpoch: -1,
            })
          : { errorCode: code, producerId: -1, producerEpoch: -1 };
      if (errorCode === 0) {
        Object.assign(this, { producerId, producerEpoch });
        return;
      }
      if (!isLoading(errorCode) && errorName(errorCode) !== 'CONCURRENT_TRANSACTIONS') {
        throw new Error(errorName(errorCode));
      }
    }
  }

  /** Returns the name of the error, or `ok`. */
  async send(topic: string, values: readonly string[], partition = 0): Promise<string> {
    const key = `${topic}-${partition}`;
    const baseSequence = this.#sequences.get(key) ?? 0;
    const builder = new BatchBuilder({ capacityBytes: 1_024 });
    for (const value of values) builder.append(1_000, null, Buffer.from(value));
    const { producerId, producerEpoch, transactionalId } = this;
    const records = Buffer.from(
      builder.build({ producerId, producerEpoch, baseSequence, isTransactional: true }),
    );
    const { responses } = await this.#client.send(messages.produce, this.#versions.produce, {
      transactionalId,
      acks: -1,
      timeoutMs: 60_000,
      topicData: [{ name: topic, topicId: '', partitionData: [{ index: partition, records }] }],
    });
    const { errorCode } = responses[0]!.partitionResponses[0]!;
    if (errorCode !== 0) return errorName(errorCode);
    this.#sequences.set(key, baseSequence + values.length);
    return 'ok';
  }

  /** For earlier clients. Retries while the previous transaction is being completed. */
  async addPartitions(topic: string, ...partitions: readonly number[]): Promise<string> {
    for (;;) {
      const { resultsByTopicV3AndBelow } = await this.#client.send(messages.addPartitionsToTxn, 3, {
        v3AndBelowTransactionalId: this.transactionalId,
        v3AndBelowProducerId: this.producerId,
        v3AndBelowProducerEpoch: this.producerEpoch,
        v3AndBelowTopics: [{ name: topic, partitions }],
      });
      const reported = named(resultsByTopicV3AndBelow![0]!.resultsByPartition[0]!.partitionErrorCode);
      if (reported !== 'CONCURRENT_TRANSACTIONS') return reported;
    }
  }

  /** For earlier clients. */
  async addOffsets(groupId: string): Promise<string> {
    const { errorCode } = await this.#client.send(messages.addOffsetsToTxn, 3, { ...this.#self, groupId });
    return named(errorCode);
  }

  async commitOffset(groupId: string, topic: string, committedOffset: number): Promise<string> {
    const offset = { partitionIndex: 0, committedOffset, committedLeaderEpoch: -1, committedMetadata: '' };
    const { topics } = await this.#client.send(messages.txnOffsetCommit, this.#versions.offsets, {
      ...this.#self,
      groupId,
      generationId: -1,
      memberId: '',
      groupInstanceId: null,
      topics: [{ name: topic, partitions: [offset] }],
    });
    return named(topics[0]!.partitions[0]!.errorCode);
  }

  /** Retries while the coordinator is committing an earlier change, as Kafka's clients do. */
  async end(outcome: 'abort' | 'commit'): Promise<string> {
    const version = this.#versions.end;
    const ended = await this.#client.send(messages.endTxn, version, {
      ...this.#self,
      committed: outcome === 'commit',
    });
    if (named(ended.errorCode) === 'CONCURRENT_TRANSACTIONS') return this.end(outcome);
    if (ended.errorCode === 0 && version >= 5) {
      this.producerId = ended.producerId!;
      this.producerEpoch = ended.producerEpoch!;
      this.#sequences = new Map();
    }
    return named(ended.errorCode);
  }

  get #self() {
    const { transactionalId, producerId, producerEpoch } = this;
    return { transactionalId, producerId, producerEpoch };
  }
}

const named = (code: number): string => (code === 0 ? 'ok' : errorName(code));
