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
  /** The size up to which a batch grows if a further one would have to wait; see batch-growth.ts. */
  readonly maxBatchBytes: number;
  readonly bufferMemoryBytes: number;
  /** See `ClientOptions`. */
  readonly freesBuffers?: boolean | undefined;
  /** See `ProducerOptions`. */
  readonly transactionSessionMs?: number | undefined;
  readonly maxBlockMs: number;
  readonly unknownTopicTimeoutMs: number;
  readonly maxInFlight: number;
  /** For each partition. A leader recognizes only the last five batches of an idempotent producer as duplicates. */
  readonly maxBatchesInFlight: number;
  readonly retries: number;
  readonly deliveryTimeoutMs: number;
  /** Infinity if only `deliveryTimeoutMs` applies. */
  readonly notEnoughReplicasTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly maxRequestBytes: number;
  readonly retryBackoff: BackoffRange;
  readonly reconnectBackoff: BackoffRange;
  readonly compression: CompressionType;
  readonly adaptivePartitioning: boolean;
  /** 0 disables the check. */
  readonly availabilityTimeoutMs: number;
  /** Empty without transactions. */
  readonly transactionalId: string;
  /** Empty unless the producer also decides about prepared transactions of others. */
  readonly transactionalIdPrefix: string;
  readonly transactionTimeoutMs: number;
}

/** Half of the default of `max.message.bytes`. */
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
