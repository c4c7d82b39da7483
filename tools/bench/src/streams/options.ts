// Command line options of the stream benchmark.
import { option, UsageError, type OptionValues } from '@tidemark/harness';
import {
  CLIENT_NAMES,
  CLIENTS,
  isReplay,
  LOADS,
  partitionCountsOf,
  type Client,
  type Load,
  type Workload,
} from './clients.ts';

export const STREAM_OPTIONS = {
  rounds: option.positive('measure each system this many times in turn').default(5),
  warm: option
    .nonNegative("seconds after which Kafka's warm-up starts no further pass, even if its rates still rise")
    .default(900),
  warmTidemark: option.nonNegative('the same for Tidemark').default(20),
  seconds: option.positive('duration of each load').default(5),
  clients: option.choice(CLIENT_NAMES, 'only these clients').list(),
  loads: option
    .text(
      'name',
      `only these loads; NAME@N runs one on N partitions instead of --partitions: ${LOADS.join(', ')}`,
    )
    .list(),
  partitions: option.positive('run each load on a topic of each of these sizes').list().default([30]),
  keys: option.negatedFlag('the records have no keys'),
  brokers: option.positive('servers of each system, and the replication factor up to 3 (default: 3)'),
  acks: option.choice(['all', '1'] as const, 'the acks of all producers').default('all'),
  fsync: option.negatedFlag('Tidemark has flush.policy=os, and Kafka runs only with its defaults'),
  disk: option
    .choice(
      ['cloud', 'local'] as const,
      'the cloud disk adds 2 ms to each sync, and allows a server 3,000 a second',
    )
    .default('cloud'),
  sticky: option.flag('with --no-keys, franz-go changes the partition with each batch, as plain gRPC does'),
  tls: option.flag('the clients use TLS; only with Tidemark and the Go clients'),
  identities: option.flag('like --tls, and each client has its own certificate and principal'),
  node: option.text('path', 'also measure Tidemark on this Node binary').repeatable(),
  before: option.text('dir', 'also measure the build in this checkout, which must be built'),
  kafka: option.negatedFlag('measure only Tidemark'),
  set: option.text('name=value', 'a setting for all Tidemark brokers').repeatable(),
  hostBrokers: option
    .positive(
      'compare values of host.brokers, without Kafka; the defaults become --brokers 1 --loads services --clients franz-go',
    )
    .list(),
  json: option.text('file', 'save the results after every load'),
  from: option.text('file', 'show the results in this file instead of measuring'),
  plot: option.text('file', 'also draw an SVG file; needs gnuplot'),
};

export type StreamOptions = ReturnType<typeof resolveStreamOptions>;

/** `text` is NAME or NAME@N. */
function workloadsOf(text: string, partitionCounts: readonly number[]): readonly Workload[] {
  const [, name, count] = /^(.*?)(?:@([1-9]\d*))?$/.exec(text)!;
  const load = LOADS.find((each) => each === name);
  if (load === undefined)
    throw new UsageError(`--loads: "${text}" is not NAME or NAME@N with one of ${LOADS.join(', ')}`);
  return (count === undefined ? partitionCounts : [Number(count)]).map((partitions) => ({
    load,
    partitions,
  }));
}

/** The result is in the order of a round: by the number of partitions, and then as in `LOADS`. */
function selectWorkloads(loads: readonly string[], partitionCounts: readonly number[]): readonly Workload[] {
  const selected = loads.flatMap((text) => workloadsOf(text, partitionCounts));
  const has = (load: Load, partitions: number): boolean =>
    selected.some((each) => each.load === load && each.partitions === partitions);
  if (selected.some(({ load, partitions }) => isReplay(load) && !has('bulk', partitions)))
    throw new UsageError('--loads: replay needs bulk on as many partitions, which writes its records');
  return partitionCountsOf(selected).flatMap((partitions) =>
    LOADS.filter((load) => has(load, partitions)).map((load) => ({ load, partitions })),
  );
}

/** Applies the defaults and the rules that involve several options. */
export function resolveStreamOptions({
  node,
  set,
  loads,
  partitions,
  ...values
}: OptionValues<typeof STREAM_OPTIONS>) {
  const tls = values.tls || values.identities;
  const possibleClients = CLIENT_NAMES.filter(
    (client) => !tls || (CLIENTS[client].isGo && client !== 'etcd'),
  );
  const defaults =
    values.hostBrokers === undefined
      ? { brokers: 3, loads: LOADS, clients: possibleClients }
      : { brokers: 1, loads: ['services'] as const, clients: ['franz-go'] as const };
  const clients: readonly Client[] = values.clients ?? defaults.clients;
  if (clients.some((client) => !possibleClients.includes(client)))
    throw new UsageError(`--clients: only ${possibleClients.join(', ')} are measured with TLS`);
  if (values.clients?.includes('etcd') === true && values.disk !== 'local')
    throw new UsageError(
      '--clients: etcd needs --disk local, because the cloud disk cannot slow a Go program',
    );
  if (values.sticky && values.keys)
    throw new UsageError('--sticky needs --no-keys, because a key decides the partition');
  if (set.some((text) => text.startsWith('flush.policy=')))
    throw new UsageError('--set: use --no-fsync for flush.policy=os');
  if (set.some((text) => text.startsWith('host.brokers=')))
    throw new UsageError('--set: use --host-brokers for host.brokers');
  const brokers = values.brokers ?? defaults.brokers;
  return {
    ...values,
    tls,
    clients: CLIENT_NAMES.filter((client) => clients.includes(client)),
    workloads: selectWorkloads(loads ?? defaults.loads, partitions),
    brokers,
    replicas: Math.min(3, brokers),
    nodes: node,
    kafka: values.kafka && !tls && values.hostBrokers === undefined,
    settings: set,
  };
}
