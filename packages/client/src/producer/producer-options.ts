// The options of `new Producer()`.
import type { ClientOptions } from '../settings/client-settings.ts';
import type { ProducerConfigOptions } from '../generated/client-config.ts';
import type { ProducerInterceptor } from './interceptors.ts';
import type { Partitioner } from './partitioner.ts';
import type { OutcomeCallback } from '../transaction/prepared-transaction.ts';
import type { Bytes, Serializer } from '../serializers.ts';

export interface ProducerOptions<K = Bytes, V = Bytes> extends ClientOptions {
  /** Settings by their Kafka names, e.g. `{ 'linger.ms': 20 }`. */
  readonly config?: ProducerConfigOptions | undefined;
  /** Default: UTF-8 for strings, unchanged for bytes. */
  readonly keySerializer?: Serializer<K> | undefined;
  readonly valueSerializer?: Serializer<V> | undefined;
  /** Default: Kafka's key hash, or sticky partitioning for records without a key. */
  readonly partitioner?: Partitioner | undefined;
  readonly interceptors?: readonly ProducerInterceptor<K, V>[] | undefined;
  /**
   * Adds `traceparent` and `tracestate` of the active OpenTelemetry span to records without these headers.
   * Does not apply to `sendBytes`. Default: false.
   */
  readonly traceHeaders?: boolean | undefined;
  /**
   * Fails batches that do not fit the partitions of a recreated topic. See `PartitionsChanged` and
   * `MissingPartitions`. @internal
   */
  readonly checksPartitions?: boolean | undefined;
  /**
   * Gives each partition only a share of `buffer.memory`, and each busy topic its own streams, so that a
   * blocked topic or partition does not delay the rest. Without this option, all records wait for memory in a
   * single queue, as in Kafka. @internal
   */
  readonly isolatesTopics?: boolean | undefined;
  /**
   * A batch fails after the leader has refused it this often with THROTTLING_QUOTA_EXCEEDED. Default: no
   * limit. @internal
   */
  readonly maxThrottledAttempts?: number | undefined;
  /**
   * The session timeout for a `transactional.id` that no other producer will use. See
   * `TransactionSession`. @internal
   */
  readonly transactionSessionMs?: number | undefined;
  /**
   * Decides whether to commit or abort a prepared transaction that a failed producer has left behind. It is
   * called for an earlier producer with the same `transactional.id` and, with `transactional.id.prefix`, for
   * any producer whose ID has that prefix. See `prepareTransaction`.
   */
  readonly onPreparedTransaction?: OutcomeCallback | undefined;
  /**
   * Receives errors that no call can report: failed one-way records, and errors thrown by callbacks and
   * interceptors.
   */
  readonly onError?: ((error: unknown) => void) | undefined;
}
