// What the process adds to the context of request handlers, for the gRPC adapter and the metrics page.

import type { BrokerContext, NodeContext } from '@tidemark/api';
import type { GatewayContext, PartitionSources, QueueGateway } from '@tidemark/gateway';
import type { Logger } from 'pino';
import type { RequestMetrics } from '../metrics/request-metrics.ts';
import type { Tracing } from '../tracing.ts';

export interface ProcessContext extends NodeContext {
  readonly metrics: RequestMetrics;
  readonly tracing: Tracing;
  readonly log: Logger;
  /** Aborted when the node begins to shut down. Open streams then end. */
  readonly closing: AbortSignal;
  readonly gateway: GatewayContext['gateway'];
  readonly partitionSources: PartitionSources;
  readonly queueGateway: QueueGateway;
  /** Reports a violated invariant: the process logs the cause and exits. */
  readonly onFatal: (cause: unknown) => void;
}

export type ServerContext = ProcessContext | (ProcessContext & BrokerContext);
