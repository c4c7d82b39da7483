// Counts the requests, errors, bytes and durations of an object store by operation.

import { ObjectStoreError, totalByteLength, type ObjectPage, type ObjectStore } from '@tidemark/core';
import { LatencyHistogram } from './latency-histogram.ts';
import type { PrometheusWriter } from './prometheus-writer.ts';

class OperationMetrics {
  readonly latency = new LatencyHistogram();
  readonly errors = { not_found: 0, rejected: 0, unavailable: 0 };
  bytes = 0;

  async measure<T>(bytes: number, request: () => Promise<T>): Promise<T> {
    const startMs = performance.now();
    try {
      const response = await request();
      this.bytes += bytes;
      return response;
    } catch (error) {
      if (error instanceof ObjectStoreError) this.errors[error.code]++;
      throw error;
    } finally {
      this.latency.observe(performance.now() - startMs);
    }
  }
}

export class MeteredObjectStore implements ObjectStore {
  readonly #store: ObjectStore;
  readonly #metrics = {
    put: new OperationMetrics(),
    get: new OperationMetrics(),
    list: new OperationMetrics(),
    delete: new OperationMetrics(),
  };

  constructor(store: ObjectStore) {
    this.#store = store;
  }

  put(key: string, parts: readonly Uint8Array[]): Promise<void> {
    return this.#metrics.put.measure(totalByteLength(parts), () => this.#store.put(key, parts));
  }

  get(key: string, position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    return this.#metrics.get.measure(length, () => this.#store.get(key, position, length, into));
  }

  list(folder: string, next?: string): Promise<ObjectPage> {
    return this.#metrics.list.measure(0, () => this.#store.list(folder, next));
  }

  delete(key: string): Promise<void> {
    return this.#metrics.delete.measure(0, () => this.#store.delete(key));
  }

  close(): void {
    this.#store.close();
  }

  /** Without a store, the metrics are listed without values. */
  static write(page: PrometheusWriter, store: MeteredObjectStore | undefined): void {
    const operations = store === undefined ? [] : Object.entries(store.#metrics);
    const family = (
      name: string,
      type: 'counter' | 'histogram',
      help: string,
      rows: (name: string, label: string, metrics: OperationMetrics) => readonly string[],
    ): void =>
      page.family(
        name,
        type,
        help,
        operations.flatMap(([operation, metrics]) => rows(name, `operation="${operation}"`, metrics)),
      );
    family(
      'tidemark_object_store_requests_total',
      'counter',
      'Number of completed requests to the object store, including failed ones.',
      (name, label, { latency }) => [`${name}{${label}} ${latency.count}`],
    );
    family(
      'tidemark_object_store_errors_total',
      'counter',
      'Number of failed requests to the object store. The code rejected needs an operator.',
      (name, label, { errors }) =>
        Object.entries(errors).map(([code, count]) => `${name}{${label},code="${code}"} ${count}`),
    );
    family(
      'tidemark_object_store_bytes_total',
      'counter',
      'Size of the successful uploads and downloads.',
      (name, label, { bytes }) => [`${name}{${label}} ${bytes}`],
    );
    family(
      'tidemark_object_store_request_latency_seconds',
      'histogram',
      'Duration of a request to the object store.',
      (name, label, { latency }) => latency.rows(name, label),
    );
  }
}
