// The producer id of an idempotent producer, which any broker can assign. Requested on first use, and again
// after an error, a rejection or the last available epoch. Transient errors are retried with backoff. Any
// other error ends the attempts until the next use.
import { RetryTimer, type BackoffRange } from '@tidemark/async';
import { TidemarkError, type Clock, type ErrorName } from '@tidemark/core';
import { errorFromDetail, logService } from '@tidemark/grpc';
import { SLOW_RESPONSE_MS, type Connections } from '../connection/connections.ts';
import { askAnyBroker } from '../metadata/ask-any-broker.ts';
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
  /** True if the transaction can no longer be committed, so that retrying its batches is pointless. */
  readonly hasFailed: boolean;
  /** The last error, if no id is available. */
  readonly lastError: TidemarkError | undefined;
  /** Undefined if nothing can be sent now. The sender is woken when that changes. */
  current(): ProducerId | undefined;
  /** Discards a rejected id, unless it was already replaced. */
  replace(rejected: ProducerId): void;
  close(): void;
}

export interface ProducerIdentityOptions {
  readonly connections: Connections;
  readonly metadata: ClusterMetadata;
  readonly clock: Clock;
  readonly random: () => number;
  readonly requestTimeoutMs: number;
  readonly retryBackoff: BackoffRange;
  /** A producer id is available, or `current` can now request one. */
  readonly onReady: () => void;
  /**
   * The brokers reject the request for an id, e.g. because the client is not authorized. Records must not
   * wait for one.
   */
  readonly onRefused: (error: TidemarkError) => void;
}

/**
 * Errors that are not retriable on the broker that returned them, but after which a different broker can
 * still assign a producer ID.
 */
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
  #pending = false;
  /** The address that `prefetch` is asking. Set only while that request is in flight. */
  #prefetchAddress: string | undefined;
  readonly #retry: RetryTimer;
  #closed = false;

  constructor(options: ProducerIdentityOptions) {
    const { clock, retryBackoff, random } = options;
    this.#options = options;
    this.#retry = new RetryTimer(clock, { ...retryBackoff, random }, () => void this.#requestProducerId());
  }

  get lastError(): TidemarkError | undefined {
    return this.#lastError;
  }

  /** Returns the id, or requests one and returns undefined. `onReady` or `onRefused` is called later. */
  current(): ProducerId | undefined {
    if (this.#current !== undefined || this.#pending || this.#retry.isWaiting) return this.#current;
    // Wait for a pending prefetch only if its address has responded before. A bootstrap address may belong to
    // a dead broker.
    const address = this.#prefetchAddress;
    if (address === undefined || !this.#options.connections.hasResponded(address))
      void this.#requestProducerId();
    return undefined;
  }

  /** Requests the id before the brokers are known. After an error, `current` makes a request of its own. */
  async prefetch(address: string): Promise<void> {
    this.#prefetchAddress = address;
    await this.#requestFrom(address, SLOW_RESPONSE_MS).catch(() => undefined);
    this.#prefetchAddress = undefined;
    if (!this.#closed) this.#options.onReady();
  }

  replace(rejected: ProducerId): void {
    if (this.#current?.producerId === rejected.producerId) this.#current = undefined;
  }

  close(): void {
    this.#closed = true;
    this.#retry.close();
  }

  async #requestFrom(address: string, timeoutMs: number, signal?: AbortSignal): Promise<void> {
    const response = await this.#options.connections
      .channel(address)
      .unary(logService.InitProducerId, {}, { timeoutMs, signal });
    const error = errorFromDetail(response.error);
    if (error !== undefined) throw error;
    this.#current ??= { producerId: response.producerId, producerEpoch: response.producerEpoch };
    this.#retry.reset();
    this.#lastError = undefined;
  }

  /** Requests a producer ID from any broker, and schedules a retry after a transient error. Never rejects. */
  async #requestProducerId(): Promise<void> {
    const { metadata, clock, requestTimeoutMs, onReady, onRefused } = this.#options;
    this.#pending = true;
    let rejection: TidemarkError | undefined;
    try {
      await askAnyBroker({ clock, brokers: metadata }, (address, signal) =>
        this.#requestFrom(address, requestTimeoutMs, signal),
      );
    } catch (error) {
      const failed = TidemarkError.wrap(error);
      this.#lastError = failed;
      if (!failed.retriable && !OTHER_BROKERS_CAN.has(failed.error)) rejection = failed;
    }
    this.#pending = false;
    if (this.#closed) return;
    if (this.#current !== undefined) onReady();
    else if (rejection !== undefined) onRefused(rejection);
    else this.#retry.backOff();
  }
}

/**
 * Builds the error for records that cannot be sent because the producer ID was denied. Brokers give an ID to
 * every client that may write to some topic, so an authorization failure is reported for the topic.
 */
export function noProducerIdError(topic: string, rejection: TidemarkError): TidemarkError {
  const error =
    rejection.error === 'CLUSTER_AUTHORIZATION_FAILED' ? 'TOPIC_AUTHORIZATION_FAILED' : rejection.error;
  const text = `cannot write to topic ${topic}: ${rejection.detail}`;
  return new TidemarkError(error, text, { cause: rejection });
}
