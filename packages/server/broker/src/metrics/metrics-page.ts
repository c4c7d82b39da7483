// The Prometheus page. Uses the metric names and labels of kafka_exporter where they exist, so that Kafka
// dashboards work. Gauges are read during the scrape. Cluster-wide metrics are reported only by the active
// controller, so that sums over all nodes are correct. Other nodes list them without values.

import type * as PromClientModule from 'prom-client';
import type { Clock } from '@tidemark/core';
import { EventLoopBudget } from '@tidemark/log';
import type { TcpNetwork } from '@tidemark/net';
import { describeReplica, type ReplicaDescription } from '@tidemark/replica';
import type { ProcessContext } from '../grpc/grpc-context.ts';
import type { Readiness } from '../listeners/readiness.ts';
import { addClusterGauges } from './cluster-gauges.ts';
import { writeConsumerGroupMetrics } from './consumer-group-metrics.ts';
import { EventLoopDelay } from './event-loop-delay.ts';
import type { AddGauge } from './gauge.ts';
import { addGroupGauges } from './group-gauges.ts';
import { MeteredObjectStore } from './metered-object-store.ts';
import { addNamespaceGauges } from './namespace-gauges.ts';
import { addNodeGauges, type NodeGaugeSources } from './node-gauges.ts';
import { writeOverloadMetrics } from './overload-metrics.ts';
import { writePartitionMetrics } from './partition-metrics.ts';
import { writePeerMetrics } from './peer-metrics.ts';
import { PrometheusWriter } from './prometheus-writer.ts';
import { addQuorumGauges } from './quorum-gauges.ts';
import type { ReplicationMetrics } from './replication-metrics.ts';
import { addScheduleGauges } from './schedule-gauges.ts';
import { addShareGauges } from './share-gauges.ts';
import { addStateGauges } from './state-gauges.ts';
import type { StorageMetrics } from './storage-metrics.ts';
import { writeTieringMetrics } from './tiering-metrics.ts';
import { addTransactionGauges } from './transaction-gauges.ts';
import { writeUnroutableMetrics } from './unroutable-metrics.ts';

type PromClient = typeof PromClientModule;
type Registry = InstanceType<PromClient['Registry']>;

export interface MetricsSources extends NodeGaugeSources {
  readonly context: ProcessContext;
  readonly readiness: Readiness;
  readonly storage: StorageMetrics;
  readonly replication: ReplicationMetrics;
  readonly objectStore: MeteredObjectStore | undefined;
  readonly network: TcpNetwork;
}

/**
 * Excluded from prom-client's default metrics: gauges named like counters, and the event loop lag, which
 * `EventLoopDelay` measures.
 */
const UNWANTED = /^nodejs_(active_|eventloop_lag_)/;

export class MetricsPage {
  readonly #sources: MetricsSources;
  readonly #eventLoop = new EventLoopDelay();
  /**
   * prom-client is loaded in the background at startup, not at the first scrape. By then a disk may hang, and
   * the module's files could no longer be read.
   */
  readonly #library = import('prom-client') as unknown as Promise<{ default: PromClient }>;
  #registry: Promise<Registry> | undefined;
  #rendering: Promise<{ readonly contentType: string; readonly text: string }> | undefined;
  /** Each scrape describes the replicas once, for all of its metrics. */
  #replicas: ReplicaDescription[] = [];

  constructor(sources: MetricsSources) {
    this.#sources = sources;
  }

  /** Concurrent scrapes share one result. */
  render(): Promise<{ readonly contentType: string; readonly text: string }> {
    this.#rendering ??= this.#render().finally(() => {
      this.#rendering = undefined;
      this.#replicas = [];
    });
    return this.#rendering;
  }

  close(): void {
    this.#eventLoop.close();
  }

  async #render(): Promise<{ readonly contentType: string; readonly text: string }> {
    // Node's own metrics are collected from the first scrape on, so that nodes without monitoring do not pay
    // for them.
    this.#registry ??= this.#load();
    const registry = await this.#registry;
    const { context, storage, replication, network } = this.#sources;
    const page = new PrometheusWriter();
    context.metrics.write(page);
    replication.write(page);
    storage.write(page);
    MeteredObjectStore.write(page, this.#sources.objectStore);
    const replicas = this.#replicas;
    const partitions = context.replicas?.partitions ?? [];
    await new EventLoopBudget(context.clock, Infinity).forEach(partitions.values(), (partition) =>
      replicas.push(describeReplica(partition)),
    );
    writeTieringMetrics(page, context, replicas);
    writePeerMetrics(page, network);
    writeOverloadMetrics(page, context.scheduler);
    writeUnroutableMetrics(page, context);
    await writePartitionMetrics(page, context, replicas);
    await writeConsumerGroupMetrics(page, context);
    return { contentType: registry.contentType, text: (await registry.metrics()) + page.text };
  }

  async #load(): Promise<Registry> {
    const { default: client } = await this.#library;
    const registry = new client.Registry();
    // Metrics of the process, the heap and garbage collection.
    client.collectDefaultMetrics({ register: registry });
    for (const { name } of await registry.getMetricsAsJSON()) {
      if (UNWANTED.test(name)) registry.removeSingleMetric(name);
    }
    const add = gaugeAdder(client, registry, this.#sources.context.clock);
    addClusterGauges(add, this.#sources.context);
    addQuorumGauges(add, this.#sources.context);
    addNodeGauges(add, this.#sources, () => this.#replicas);
    addGroupGauges(add, this.#sources.context);
    addTransactionGauges(add, this.#sources.context);
    addShareGauges(add, this.#sources.context);
    addNamespaceGauges(add, this.#sources.context);
    addStateGauges(add, this.#sources.context);
    addScheduleGauges(add, this.#sources.context);
    this.#eventLoop.add(add);
    return registry;
  }
}

function gaugeAdder(client: PromClient, registry: Registry, clock: Clock): AddGauge {
  // The registry collects all gauges at once, and many of them look at every partition or group.
  const budget = new EventLoopBudget(clock, Infinity);
  return (name, help, labelNames, read) => {
    new client.Gauge({
      name,
      help,
      labelNames: [...labelNames],
      registers: [registry],
      async collect() {
        while (budget.pause !== undefined) await budget.pause;
        const startedMs = clock.monotonicMs();
        const reading = read();
        budget.spend(startedMs);
        const readings = await reading;
        this.reset();
        // After a reset, a gauge without labels has the value 0. It is removed, so that a gauge without a
        // reading has no sample.
        if (labelNames.length === 0) this.remove();
        for (const { labels, value } of readings) this.set(labels, value);
      },
    });
  };
}
