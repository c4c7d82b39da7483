// Gauges for the memory accounts of clients.

import type { NodeContext } from '@tidemark/api';
import type { AddGauge } from './gauge.ts';

export function addClientMemoryGauges(add: AddGauge, { memory }: Pick<NodeContext, 'memory'>): void {
  add(
    'tidemark_client_memory_bytes',
    'Memory that is charged to the connections, calls and streams of clients. The share "clients" is the total.',
    ['share', 'kind'],
    () =>
      [memory.total.heap, memory.total.buffers].map(({ kind, usedBytes }) => ({
        labels: { share: 'clients', kind },
        value: usedBytes,
      })),
  );
}
