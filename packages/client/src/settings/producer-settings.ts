// The producer's settings, validated by the config table in core.
import type { BackoffRange } from '@tidemark/async';
import { producerConfigs } from '@tidemark/config';
import type { CompressionType } from '@tidemark/record';
import type { ProducerConfigOptions } from '../generated/client-config.ts';
import { resolveClientConfig } from './config-values.ts';

export interface ProducerSettings {
  /** -1 stands for `all`. */
  readonly acks: 0 | 1 | -1;
  readonly idempotence: boolean;
  readonly lingerMs: number;
  readonly batchSizeBytes: number;
  /**
   * The size up to which a batch may grow beyond `batch.size` while its partition is backlogged; see
   * batch-growth.ts.
   */
  readonly maxBatchBytes: number;
  readonly bufferMemoryBytes: number;
  /** See `ClientOptions`. */
  readonly freesBuffers?: boolean | undefined;
  /** See `ProducerOptions`. */
  readonly transactionSessionMs?: number | undefined;
  readonly maxBlockMs: number;
  readonly unknownTopicTimeoutMs: number;
  readonly maxInFlight: number;
  /**
   * Maximum number of batches in flight per partition. It is limited with idempotence, because a leader can
   * detect duplicates only among a producer's last five batches.
   */
  readonly maxBatchesInFlight: number;
  readonly retries: number;
  readonly deliveryTimeoutMs: number;
  /**
   * How long a batch is retried while the leader rejects it with NOT_ENOUGH_REPLICAS. Infinity if only
   * `deliveryTimeoutMs` applies.
   */
  readonly notEnoughReplicasTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly maxRequestBytes: number;
  readonly retryBackoff: BackoffRange;
  readonly reconnectBackoff: BackoffRange;
  readonly compression: CompressionType;
  readonly adaptivePartitioning: boolean;
  /**
   * How long a broker may accept nothing before records without a key avoid its partitions. 0 disables this
   * check.
   */
  readonly availabilityTimeoutMs: number;
  /** Empty without transactions. */
  readonly transactionalId: string;
  /**
   * If not empty, this producer also resolves the prepared transactions that other producers with this ID
   * prefix have left behind.
   */
  readonly transactionalIdPrefix: string;
  readonly transactionTimeoutMs: number;
}

/** The size up to which batches grow if `batch.size` is not set: half of the default `max.message.bytes`. */
const GROWN_BATCH_BYTES = 512 * 1024;
const ACKS = { all: -1, '-1': -1, '1': 1, '0': 0 } as const;

/** Throws INVALID_CONFIG if a setting is unknown or invalid. */
export function producerSettings(options: ProducerConfigOptions | undefined): ProducerSettings {
  const config = resolveClientConfig(producerConfigs, options);
  const idempotence = config.getBoolean('enable.idempotence');
  const batchSizeBytes = config.getInt('batch.size');
  const maxInFlight = config.getInt('max.in.flight.requests.per.connection');
  return {
    acks: ACKS[config.get('acks')],
    idempotence,
    lingerMs: config.getInt('linger.ms'),
    batchSizeBytes,
    maxBatchBytes:
      idempotence && !config.isSet('batch.size')
        ? Math.min(GROWN_BATCH_BYTES, config.getInt('max.request.size'))
        : batchSizeBytes,
    bufferMemoryBytes: config.getInt('buffer.memory'),
    maxBlockMs: config.getInt('max.block.ms'),
    unknownTopicTimeoutMs: config.getInt('unknown.topic.timeout.ms'),
    maxInFlight,
    maxBatchesInFlight: idempotence ? maxInFlight : Infinity,
    retries: config.getInt('retries'),
    deliveryTimeoutMs: config.getInt('delivery.timeout.ms'),
    notEnoughReplicasTimeoutMs: config.getInt('not.enough.replicas.timeout.ms'),
    requestTimeoutMs: config.getInt('request.timeout.ms'),
    maxRequestBytes: config.getInt('max.request.size'),
    retryBackoff: {
      firstMs: config.getInt('retry.backoff.ms'),
      maxMs: config.getInt('retry.backoff.max.ms'),
    },
    reconnectBackoff: {
      firstMs: config.getInt('reconnect.backoff.ms'),
      maxMs: config.getInt('reconnect.backoff.max.ms'),
    },
    compression: config.get('compression.type'),
    adaptivePartitioning: config.getBoolean('partitioner.adaptive.partitioning.enable'),
    availabilityTimeoutMs: config.getInt('partitioner.availability.timeout.ms'),
    transactionalId: config.get('transactional.id'),
    transactionalIdPrefix: config.get('transactional.id.prefix'),
    transactionTimeoutMs: config.getInt('transaction.timeout.ms'),
  };
}
