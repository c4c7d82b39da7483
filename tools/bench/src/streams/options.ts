// Command line options of the stream benchmark.
import { option, UsageError, type OptionValues } from '@tidemark/harness';
import { CLIENT_NAMES, CLIENTS, isReplay, LOADS, type Client, type Load } from './clients.ts';

export const STREAM_OPTIONS = {
  rounds: option.positive('measure each system this many times in turn').default(5),
  warm: option
    .nonNegative("seconds after which Kafka's warm-up starts no further pass, even if its rates still rise")
    .default(900),
  warmTidemark: option.nonNegative('the same for Tidemark').default(20),
  seconds: option.positive('duration of each load').default(5),
  clients: option.choice(CLIENT_NAMES, 'only these clients').list(),
  loads: option.choice(LOADS, 'only these loads').list(),
  brokers: option.positive('servers of each system, and the replication factor up to 3 (default: 3)'),
  acks: option.choice(['all', '1'] as const, 'the acks of all producers').default('all'),
  fsync: option.flag('both systems call fsync before they acknowledge'),
  sticky: option.flag('franz-go changes the partition with each batch, as plain gRPC does'),
  tls: option.flag('the clients use TLS; only with Tidemark and the Go clients'),
  identities: option.flag('like --tls, and each client has its own certificate and principal'),
  node: option.text('path', 'also measure Tidemark on this Node binary').repeatable(),
  before: option.text('dir', 'also measure the build in this checkout'),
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

/** Applies the defaults and the rules that involve several options. */
export function resolveStreamOptions({ node, set, ...values }: OptionValues<typeof STREAM_OPTIONS>) {
  const tls = values.tls || values.identities;
  const possibleClients = CLIENT_NAMES.filter((client) => !tls || CLIENTS[client].isGo);
  const defaults =
    values.hostBrokers === undefined
      ? { brokers: 3, loads: LOADS, clients: possibleClients }
      : { brokers: 1, loads: ['services'] as const, clients: ['franz-go'] as const };
  const loads: readonly Load[] = values.loads ?? defaults.loads;
  const clients: readonly Client[] = values.clients ?? defaults.clients;
  if (clients.some((client) => !possibleClients.includes(client)))
    throw new UsageError(`--clients: only ${possibleClients.join(', ')} are measured with TLS`);
  if (loads.some(isReplay) && !loads.includes('bulk'))
    throw new UsageError('--loads: replay needs bulk, which writes its records');
  if (set.some((text) => text.startsWith('host.brokers=')))
    throw new UsageError('--set: use --host-brokers for host.brokers');
  const brokers = values.brokers ?? defaults.brokers;
  return {
    ...values,
    tls,
    clients: CLIENT_NAMES.filter((client) => clients.includes(client)),
    loads: LOADS.filter((load) => loads.includes(load)),
    brokers,
    replicas: Math.min(3, brokers),
    nodes: node,
    kafka: values.kafka && !tls && values.hostBrokers === undefined,
    settings: set,
  };
}
