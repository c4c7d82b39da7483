// Metrics of stored state.
import { isBrokerContext, type NodeContext } from '@tidemark/api';
import { type AddGauge, singleSample } from './gauge.ts';

export function addStateGauges(add: AddGauge, context: NodeContext): void {
  if (!isBrokerContext(context)) return;
  const { stateMemory } = context;
  add(
    'tidemark_state_bytes',
    'The stored state that this broker would keep in memory as the leader of all its replicas.',
    ['kind'],
    () => Object.entries(stateMemory.usage.kinds).map(([kind, value]) => ({ labels: { kind }, value })),
  );
  add('tidemark_state_limit_bytes', 'The size of stored state at which new entries are rejected.', [], () =>
    singleSample(stateMemory.usage.limitBytes),
  );
  add(
    'tidemark_state_rejections',
    'Requests that this broker has rejected since its start because of the limit for stored state, except for changes of the metadata.',
    [],
    () => singleSample(stateMemory.usage.rejectedCount),
  );
  add(
    'tidemark_state_unloaded_partitions',
    'Partitions that this broker leads, but whose state does not fit into its memory.',
    [],
    () => singleSample(stateMemory.usage.unloaded.length),
  );
}
