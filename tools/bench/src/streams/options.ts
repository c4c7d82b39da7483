// Command line options of the stream benchmark.
import { option, UsageError, type OptionValues } from '@tidemark/harness';
import { LOADS, type Load } from './results.ts';

export const STREAM_OPTIONS = {
  rounds: option.positive('measure each system this many times in turn').default(5),
  warm: option.nonNegative('seconds of load for each system before the first round (default: 120)'),
  seconds: option.positive('duration of each load').default(10),
  loads: option.choice(LOADS, 'only these loads').list(),
  brokers: option.positive('servers of each system, and the replication factor up to 3 (default: 3)'),
  fsync: option.flag('both systems call fsync before they acknowledge'),
  node: option.text('path', 'also measure Tidemark on this Node binary').repeatable(),
  before: option.text('dir', 'also measure the build in this checkout'),
  kafka: option.negatedFlag('measure only Tidemark'),
  set: option.text('name=value', 'a setting for all Tidemark brokers').repeatable(),
  hostBrokers: option
    .positive(
      'compare values of host.brokers, without Kafka; the defaults become --brokers 1 --loads services --warm 20',
    )
    .list(),
  json: option.text('file', 'save the results after every load'),
  from: option.text('file', 'show the results in this file instead of measuring'),
  plot: option.text('file', 'also draw an SVG file; needs gnuplot'),
};

export type StreamOptions = ReturnType<typeof resolveStreamOptions>;

/** Applies the defaults and the rules that involve several options. */
export function resolveStreamOptions({ warm, node, set, ...values }: OptionValues<typeof STREAM_OPTIONS>) {
  const defaults =
    values.hostBrokers === undefined
      ? { brokers: 3, loads: LOADS, warm: 120 }
      : { brokers: 1, loads: ['services'] as const, warm: 20 };
  const loads: readonly Load[] = values.loads ?? defaults.loads;
  if (loads.includes('replay') && !loads.includes('bulk'))
    throw new UsageError('--loads: replay needs bulk, which writes its records');
  if (set.some((text) => text.startsWith('host.brokers=')))
    throw new UsageError('--set: use --host-brokers for host.brokers');
  const brokers = values.brokers ?? defaults.brokers;
  return {
    ...values,
    warmSeconds: warm ?? defaults.warm,
    loads: LOADS.filter((load) => loads.includes(load)),
    brokers,
    replicas: Math.min(3, brokers),
    nodes: node,
    kafka: values.kafka && values.hostBrokers === undefined,
    settings: set,
  };
}
