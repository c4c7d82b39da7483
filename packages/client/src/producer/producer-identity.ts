// The producer id of an idempotent producer, which any broker can assign. Requested on first use, and again after an error, a rejection
// or the last available epoch. Errors that may pass are retried with backoff. Any other error ends the attempts until the next use.
import { backoffMs, type BackoffRange } from '@tidemark/async';
import { TidemarkError, type Clock, type ErrorName, type Timer } from '@tidemark/core';
import { errorFromDetail, logService } from '@tidemark/grpc';
import type { Connections } from '../connection/connections.ts';
import type { ClusterMetadata } from '../metadata/cluster-metadata.ts';

export interface ProducerId {
  readonly producerId: number;
  readonly producerEpoch: number;
}

/** Identifies the open transaction to the coordinator of a consumer group. */
export interface TransactionalProducer extends ProducerId {
  readonly transactionalId: string;
}

/** Where the sender gets the producer ID and epoch of the next batches. */
export interface ProducerIdSource {
  /** All partitions use the same epoch. Sequence numbers restart only with the next transaction. */
  readonly isTransactional: boolean;
  /** The records in flight are of no use, so they are not sent again. */
  readonly hasFailed: boolean;
  /** The last error, if no id is available. */
  readonly lastError: TidemarkError | undefined;
  /** Undefined if nothing can be sent now. The sender is woken when that changes. */
  current(): ProducerId | undefined;
  /** Discards a rejected id, unless it was already replaced. */
  replace(refused: ProducerId): void;
  close(): void;
}

export interface ProducerIdentityOptions {
  readonly connections: Connections;
  readonly metadata: ClusterMetadata;
  readonly clock: Clock;
  readonly random: () => number;
  readonly requestTimeoutMs: number;
  readonly retryBackoff: BackoffRange;
  /** A producer id is available. */
  readonly onReady: () => void;
  /** The brokers refuse to assign an id, e.g. because the client is not authorized. Records must not wait for one. */
  readonly onRefused: (error: TidemarkError) => void;
}

/** Not retriable for the broker that sent them, but other brokers can assign an id. */
const OTHER_BROKERS_CAN: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'BROKER_NOT_AVAILABLE',
  'STALE_BROKER_EPOCH',
  'BROKER_ID_NOT_REGISTERED',
]);

export class ProducerIdentity implements ProducerIdSource {
  readonly isTransactional = false;
  readonly hasFailed = false;
  readonly #options: ProducerIdentityOptions;
  #current: ProducerId | undefined;
  #lastError: TidemarkError | undefined;
  #asking = false;
  #failures = 0;
  #timer: Timer | undefined;
  #closed = false;

  constructor(options: ProducerIdentityOptions) {
    this.#options = options;
  }

  get lastError(): TidemarkError | undefined {
    return this.#lastError;
  }

  /** Returns the id, or requests one and returns undefined. `onReady` or `onRefused` is called later. */
  current(): ProducerId | undefined {
    if (this.#current === undefined && !this.#asking && this.#timer === undefined) void this.#ask();
    return this.#current;
  }

  replace(refused: ProducerId): void {
    if (this.#current?.producerId === refused.producerId) this.#current = undefined;
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
  }

  /** Never rejects. */
  async #ask(): Promise<void> {
    const { connections, metadata, clock, random, requestTimeoutMs, retryBackoff, onReady, onRefused } =
      this.#options;
    this.#asking = true;
    let refusal: TidemarkError | undefined;
    try {
      const channel = connections.channel(metadata.anyAddress());
      const answer = await channel.unary(logService.InitProducerId, {}, { timeoutMs: requestTimeoutMs });
      const error = errorFromDetail(answer.error);
      if (error !== undefined) throw error;
      this.#current = { producerId: answer.producerId, producerEpoch: answer.producerEpoch };
      this.#failures = 0;
      this.#lastError = undefined;
    } catch (error) {
      const failed = TidemarkError.wrap(error);
      this.#lastError = failed;
      this.#failures += 1;
      if (!failed.retriable && !OTHER_BROKERS_CAN.has(failed.error)) refusal = failed;
    }
    this.#asking = false;
    if (this.#closed) return;
    if (this.#current !== undefined) {
      onReady();
      return;
    }
    if (refusal !== undefined) {
      onRefused(refusal);
      return;
    }
    this.#timer = clock.setTimer(backoffMs(retryBackoff, this.#failures, random), () => {
      this.#timer = undefined;
      void this.#ask();
    });
  }
}

/** Without a producer ID no batch can be sent. Brokers assign one to all clients that may write to at least one topic. */
export function withoutProducerId(topic: string, refusal: TidemarkError): TidemarkError {
  const error =
    refusal.error === 'CLUSTER_AUTHORIZATION_FAILED' ? 'TOPIC_AUTHORIZATION_FAILED' : refusal.error;
  const text = `cannot write to topic ${topic}: ${refusal.detail}`;
  return new TidemarkError(error, text, { cause: refusal });
}
