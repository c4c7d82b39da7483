// The options of the client benchmark, and the matrix that they select.
import { option, UsageError, type OptionValues } from '@tidemark/harness';
import { cells, type Cell } from '../cell.ts';

export const CLIENT_OPTIONS = {
  partitions: option.positive('partitions of the topic').list().default([1, 16]),
  sizes: option.positive('record sizes in bytes').list().default([100, 1_024]),
  acks: option.choice(['1', 'all'], 'acknowledgements').list().default(['1', 'all']),
  flush: option.choice(['ack', 'os'], 'flush policies').list().default(['ack', 'os']),
  brokers: option.positive('brokers of each system, each also a controller').default(1),
  replicas: option.positive('replication factors (default: the number of brokers)').list(),
  rates: option.positive('also write this many records per second, for 15 s').list().default([]),
  idle: option.nonNegative('seconds in which the CPU time of each idle topic is measured').default(0),
  megabytes: option.positive('data that each measurement writes').default(50),
  maxSeconds: option.positive('limit of one measurement').default(120),
  rounds: option.positive('measure each system this many times in turn').default(1),
  before: option.text('dir', 'also measure the build in this checkout, with its own client'),
  output: option.choice(['table', 'json'], 'format').default('table'),
};
export type BenchOptions = OptionValues<typeof CLIENT_OPTIONS>;

export function matrixOf(options: BenchOptions): readonly Cell[] {
  const { brokers, replicas = [brokers], flush } = options;
  const tooMany = replicas.find((factor) => factor > brokers);
  if (tooMany !== undefined) throw new UsageError(`--replicas ${tooMany}: there are only ${brokers} brokers`);
  return cells({ ...options, replicas, flushPolicies: flush });
}
