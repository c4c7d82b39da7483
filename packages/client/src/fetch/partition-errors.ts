// Tracks why partitions cannot be read and which errors the application has seen. Each error is reported
// once, and again only if it changes or returns after the partition was readable. Other partitions are not
// affected.
import process from 'node:process';
import type { TidemarkError } from '@tidemark/core';
import type { ConsumerMetrics } from './consumer-metrics.ts';
import type { ConsumerPartition } from './consumer-partition.ts';

export class PartitionErrors {
  readonly #metrics: ConsumerMetrics;
  readonly #inError = new Set<ConsumerPartition>();
  readonly #unreported = new Set<ConsumerPartition>();
  /** Errors that do not belong to a partition. */
  readonly #others: TidemarkError[] = [];

  constructor(metrics: ConsumerMetrics) {
    this.#metrics = metrics;
  }

  /**
   * Records the error and returns true if it is new. An authorization or authentication error is reported
   * once per topic, not for each partition.
   */
  report(partition: ConsumerPartition, error: TidemarkError): boolean {
    const isKnown = partition.error?.error === error.error;
    const isNew = !isKnown && !(isTopicLevelError(error) && this.#same(partition, error) !== undefined);
    partition.error = error;
    this.#inError.add(partition);
    this.#metrics.partitionsInError = this.#inError.size;
    if (isNew) this.#unreported.add(partition);
    return isNew;
  }

  /** Reports an error that does not belong to a partition. */
  reportError(error: TidemarkError): void {
    this.#others.push(error);
  }

  /** Call this when the partition is readable again, was moved or was removed. */
  clear(partition: ConsumerPartition): void {
    const { error } = partition;
    if (error === undefined) return;
    partition.error = undefined;
    this.#inError.delete(partition);
    const wasUnreported = this.#unreported.delete(partition);
    const successor = wasUnreported && isTopicLevelError(error) ? this.#same(partition, error) : undefined;
    if (successor !== undefined) this.#unreported.add(successor);
    this.#metrics.partitionsInError = this.#inError.size;
  }

  /** Returns the next unreported error. Errors of paused or withheld partitions are postponed. */
  next(): TidemarkError | undefined {
    for (const partition of this.#unreported) {
      if (partition.paused || partition.withheld) continue;
      this.#unreported.delete(partition);
      return partition.error;
    }
    return this.#others.shift();
  }

  /** Finds another partition of the topic with the same error. */
  #same({ topic }: ConsumerPartition, { error }: TidemarkError): ConsumerPartition | undefined {
    for (const other of this.#inError) {
      if (other.topic === topic && other.error?.error === error) return other;
    }
    return undefined;
  }
}

/** Whether the error affects all partitions of the topic. */
export function isTopicLevelError({ error }: TidemarkError): boolean {
  return error === 'TOPIC_AUTHORIZATION_FAILED' || error === 'SASL_AUTHENTICATION_FAILED';
}

/** Default handler: emits a process warning, which Node prints or passes to `process.on('warning')`. */
export function warnOfPartitionError(error: unknown): void {
  const text = error instanceof Error ? error.message : String(error);
  process.emitWarning(`${text}; other partitions are still being read`, 'PartitionErrorWarning');
}
