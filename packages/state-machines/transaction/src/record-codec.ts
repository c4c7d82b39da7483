// Encodes records of `__transaction_state` as in Kafka: TransactionLogKey v0 and TransactionLogValue v0-v1.
// Returns UNSUPPORTED_VERSION for other versions, and CORRUPT_MESSAGE for malformed records.

import { MalformedRecord, StoredFormat, storedTypes, versionOf } from '@tidemark/codec';
import {
  failure,
  MAX_INT32,
  type DecodedShardRecord,
  type EncodedRecord,
  type Failure,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
} from '@tidemark/core';
import type { TransactionPartitions } from './transaction-partitions.ts';
import {
  NO_PRODUCER_EPOCH,
  NO_PRODUCER_ID,
  transactionStates,
  type Transaction,
  type TransactionalId,
} from './transaction.ts';

const { array, branded, bytes, int8, int16, int32, int64, string, struct, tag } = storedTypes;

export interface TransactionRecord {
  readonly transactionalId: TransactionalId;
  /** Undefined for a tombstone. */
  readonly value: Transaction | undefined;
}

const KEY_VERSION = 0;
const VALUE_VERSION = 1;

const keyFormat = new StoredFormat(branded<TransactionalId>(string));

const producerId = branded<ProducerId>(int64);
const producerEpoch = branded<ProducerEpoch>(int16);

const partitions = array(struct({ topic: string, indexes: array(branded<PartitionIndex>(int32)) }), {
  acceptsNull: true,
}).map<TransactionPartitions>(
  (topics) => new Map(topics.map(({ topic, indexes }) => [topic, new Set(indexes)])),
  (topics) => Array.from(topics, ([topic, indexes]) => ({ topic, indexes: [...indexes] })),
);

const transaction = struct({
  producerId,
  producerEpoch,
  timeoutMs: int32,
  stateCode: int8,
  partitions,
  updateTimestampMs: int64,
  startTimestampMs: int64,
  previousProducerId: producerId.or(NO_PRODUCER_ID).tagged(0),
  nextProducerId: producerId.or(NO_PRODUCER_ID).tagged(1),
  clientVersion: int16.tagged(2),
  /**
   * A tag that Kafka does not have and ignores. Without it, a repeated InitProducerId is not recognized after
   * a change of coordinator.
   */
  lastProducerEpoch: producerEpoch.or(NO_PRODUCER_EPOCH).tagged(10_000),
  /**
   * `transaction.timeout.ms` of a prepared transaction. Other readers see an ongoing transaction with the
   * maximum timeout (KIP-939).
   */
  preparedTimeoutMs: tag(10_001, int32),
  commitMetadata: tag(10_002, bytes),
  sessionTimeoutMs: tag(10_003, int32),
}).map<Transaction>(
  ({ stateCode, preparedTimeoutMs, commitMetadata, sessionTimeoutMs, ...fields }) => {
    const state = transactionStates[stateCode];
    if (state === undefined) throw new MalformedRecord(`has the unknown state ${stateCode}`);
    return {
      state: preparedTimeoutMs === undefined ? state : 'Prepared',
      ...fields,
      ...(commitMetadata && { commitMetadata }),
      ...(sessionTimeoutMs !== undefined && { sessionTimeoutMs }),
      timeoutMs: preparedTimeoutMs ?? fields.timeoutMs,
      // Version 1 uses epochs like version 0.
      clientVersion: fields.clientVersion >= 2 ? 2 : 0,
    };
  },
  (value) => ({
    stateCode: transactionStates.indexOf(value.state === 'Prepared' ? 'Ongoing' : value.state),
    ...value,
    ...(value.state === 'Prepared' && { timeoutMs: MAX_INT32, preparedTimeoutMs: value.timeoutMs }),
    ...(value.lastProducerEpoch < 0 && { lastProducerEpoch: NO_PRODUCER_EPOCH }),
  }),
);

const valueFormat = new StoredFormat(transaction, { lastVersion: VALUE_VERSION, flexibleSince: 1 });

export function encodeTransactionRecord({ transactionalId, value }: TransactionRecord): EncodedRecord {
  return {
    key: keyFormat.encode(transactionalId, KEY_VERSION),
    value: valueFormat.encodeValue(value, VALUE_VERSION),
  };
}

/** Keeps no reference to the bytes. */
export function decodeTransactionRecord(
  key: Uint8Array,
  value: Uint8Array | null,
): DecodedShardRecord<TransactionRecord> {
  try {
    if (versionOf(key) !== KEY_VERSION) return tooNew(`a key of version ${versionOf(key)}`);
    const transactionalId = keyFormat.decode(key);
    const version = value === null ? 0 : versionOf(value);
    if (version < 0 || version > VALUE_VERSION) return tooNew(`a value of version ${version}`);
    return { ok: true, record: { transactionalId, value: valueFormat.decodeValue(value) } };
  } catch (error) {
    if (!(error instanceof MalformedRecord)) throw error;
    return failure('CORRUPT_MESSAGE', `A record of __transaction_state ${error.message}.`);
  }
}

const tooNew = (what: string): Failure =>
  failure(
    'UNSUPPORTED_VERSION',
    `__transaction_state has ${what}, which this version does not support. It was written by a newer version: start this node with the newer version.`,
  );
