// Command line options of the stream benchmark.
import { parseArgs } from 'node:util';
import { choices, positive } from '../command.ts';
import { LOADS, type Load } from './results.ts';

export const USAGE = `usage: node tools/bench/dist/streams/main.js [options]

Compares Tidemark with a warmed-up Apache Kafka, with the same client and loads. Needs Linux and Go; Kafka also needs Java 17 and Maven.

  --rounds 5           measure each system this many times in turn
  --warm 120           seconds of load for each system before the first round; 0 skips the warm-up
  --seconds 10         duration of each load
  --loads NAME,...     of ${LOADS.join(', ')} (default: all)
  --brokers 3          servers of each system; the replication factor is the same, but at most 3
  --fsync              both systems call fsync before they acknowledge
  --node PATH          also measure Tidemark on this Node binary; repeatable
  --before DIR         also measure the build of Tidemark in this checkout
  --no-kafka           measure only Tidemark
  --set NAME=VALUE     a setting for all Tidemark brokers; repeatable
  --host-brokers 1,2   compare these values of host.brokers, without Kafka; the defaults become --brokers 1 --loads services --warm 20
  --json FILE          save the results after every load
  --from FILE          show the results in this file instead of measuring
  --plot FILE          also draw an SVG file; needs gnuplot
`;

export interface StreamOptions {
  readonly rounds: number;
  readonly warmSeconds: number;
  readonly seconds: number;
  readonly loads: readonly Load[];
  readonly brokers: number;
  readonly replicas: number;
  readonly fsync: boolean;
  readonly nodes: readonly string[];
  readonly before: string | undefined;
  readonly kafka: boolean;
  readonly settings: readonly string[];
  readonly hostBrokers: readonly number[] | undefined;
  readonly json: string | undefined;
  readonly from: string | undefined;
  readonly plot: string | undefined;
}

/** Throws an Error with a message for the user. Returns undefined if help was requested. */
export function parseStreamOptions(args: readonly string[]): StreamOptions | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: {
      rounds: { type: 'string', default: '5' },
      warm: { type: 'string' },
      seconds: { type: 'string', default: '10' },
      loads: { type: 'string' },
      brokers: { type: 'string' },
      fsync: { type: 'boolean', default: false },
      node: { type: 'string', multiple: true, default: [] },
      before: { type: 'string' },
      'no-kafka': { type: 'boolean', default: false },
      set: { type: 'string', multiple: true, default: [] },
      'host-brokers': { type: 'string' },
      json: { type: 'string' },
      from: { type: 'string' },
      plot: { type: 'string' },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (values.help) return undefined;
  const hostBrokers = values['host-brokers']?.split(',').map((text) => positive('host-brokers', text));
  const defaults =
    hostBrokers === undefined
      ? { brokers: '3', loads: LOADS.join(','), warm: '120' }
      : { brokers: '1', loads: 'services', warm: '20' };
  const loads = choices(values.loads ?? defaults.loads, 'loads', LOADS);
  if (loads.includes('replay') && !loads.includes('bulk'))
    throw new Error('--loads: replay needs bulk, which writes its records');
  if (values.set.some((text) => text.startsWith('host.brokers=')))
    throw new Error('--set: use --host-brokers for host.brokers');
  const brokers = positive('brokers', values.brokers ?? defaults.brokers);
  return {
    rounds: positive('rounds', values.rounds),
    warmSeconds: values.warm === '0' ? 0 : positive('warm', values.warm ?? defaults.warm),
    seconds: positive('seconds', values.seconds),
    loads: LOADS.filter((load) => loads.includes(load)),
    brokers,
    replicas: Math.min(3, brokers),
    fsync: values.fsync,
    nodes: values.node,
    before: values.before,
    kafka: !values['no-kafka'] && hostBrokers === undefined,
    settings: values.set,
    hostBrokers,
    json: values.json,
    from: values.from,
    plot: values.plot,
  };
}
