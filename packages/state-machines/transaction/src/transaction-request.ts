// Requests to a transaction coordinator and their responses, named as in Kafka's protocol.

import type { Failure, ProducerEpoch, ProducerId, RequestId, TopicPartition } from '@tidemark/core';
import type { ClientTransactionVersion, TransactionalId } from './transaction.ts';

interface PendingRequest<T extends string> {
  readonly type: T;
  readonly requestId: RequestId;
  readonly transactionalId: TransactionalId;
}

export interface ProducerIdAndEpoch {
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
}

/**
 * A request that may need another producer ID. The response is then `NEEDS_PRODUCER_ID`, and the caller
 * repeats it with an unused ID.
 */
interface MayNeedProducerId {
  readonly newProducerId?: ProducerId | undefined;
}

export interface InitProducerIdRequest extends PendingRequest<'initProducerId'>, MayNeedProducerId {
  readonly timeoutMs: number;
  /**
   * If set, an ongoing transaction is aborted after this time without a heartbeat. See
   * `Transaction.sessionTimeoutMs`.
   */
  readonly sessionTimeoutMs?: number | undefined;
  /**
   * The ID and epoch with which a producer continues after an error (KIP-360). Undefined for a new producer,
   * which fences earlier ones.
   */
  readonly expected: ProducerIdAndEpoch | undefined;
  /** Reject the request with INVALID_TXN_STATE if there is a prepared transaction, instead of aborting it. */
  readonly keepPrepared?: boolean;
}

export interface AddPartitionsRequest
  extends PendingRequest<'addPartitions'>, ProducerIdAndEpoch, MayNeedProducerId {
  readonly partitions: readonly TopicPartition[];
  readonly clientVersion: ClientTransactionVersion;
}

/**
 * Checks that partitions belong to the open transaction, before a broker appends records of older clients.
 */
export interface VerifyPartitionsRequest extends PendingRequest<'verifyPartitions'>, ProducerIdAndEpoch {
  readonly partitions: readonly TopicPartition[];
}

/**
 * Prepares the open transaction, or an empty one. It then waits for EndTransactionRequest without the
 * ordinary timeout.
 */
export interface PrepareTransactionRequest
  extends PendingRequest<'prepareTransaction'>, ProducerIdAndEpoch, MayNeedProducerId {}

export interface EndTransactionRequest
  extends PendingRequest<'endTransaction'>, ProducerIdAndEpoch, MayNeedProducerId {
  readonly commit: boolean;
  /** Replaces the stored commit metadata of the transactional ID if this request commits the transaction. */
  readonly commitMetadata?: Uint8Array | undefined;
  readonly clientVersion: ClientTransactionVersion;
}

export interface HeartbeatRequest extends PendingRequest<'heartbeat'>, ProducerIdAndEpoch {
  /** The producer has closed, so its transactional ID is removed. */
  readonly isLeaving: boolean;
}

/**
 * Sent by the coordinator itself when the outcome is written to all partitions. Identifies the transaction by
 * its decided state.
 */
export interface MarkersWrittenRequest extends PendingRequest<'markersWritten'>, ProducerIdAndEpoch {}

export type TransactionRequest =
  | InitProducerIdRequest
  | AddPartitionsRequest
  | VerifyPartitionsRequest
  | PrepareTransactionRequest
  | EndTransactionRequest
  | HeartbeatRequest
  | MarkersWrittenRequest;

type Outcome = { readonly ok: true } | Failure;
/** The ID and epoch that the producer uses next. */
type ProducerResponse = ({ readonly ok: true } & ProducerIdAndEpoch) | Failure;

interface TransactionResponses {
  readonly initProducerId: ProducerResponse & { readonly commitMetadata?: Uint8Array };
  readonly addPartitions: Outcome;
  readonly verifyPartitions: Outcome;
  readonly prepareTransaction: { readonly ok: true; readonly preparedTimestampMs: number } | Failure;
  readonly endTransaction: ProducerResponse;
  readonly heartbeat: Outcome;
  readonly markersWritten: Outcome;
}

export type TransactionReply = {
  readonly [T in keyof TransactionResponses]: {
    readonly type: T;
    readonly requestId: RequestId;
    readonly response: TransactionResponses[T];
  };
}[keyof TransactionResponses];
