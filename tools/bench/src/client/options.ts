// Command line options of `make bench-client`. With the defaults it takes a few minutes on a small machine.
import { parseArgs } from 'node:util';
import { choices } from '../command.ts';

export interface BenchOptions {
  readonly partitions: readonly number[];
  readonly sizes: readonly number[];
  readonly acks: readonly ('1' | 'all')[];
  readonly flushPolicies: readonly ('ack' | 'os')[];
  /** Brokers per system: 1, or 3 as a cluster. */
  readonly brokers: number;
  /** Replication factors. */
  readonly replicas: readonly number[];
  /** Records per second. Each rate gets its own cell, in addition to the one at full speed. */
  readonly rates: readonly number[];
  /** How long to measure an idle topic before writing to it, in seconds. */
  readonly idleSeconds: number;
  /** Megabytes of values that a measurement writes. */
  readonly megabytes: number;
  /** Time limit per measurement. Longer ones are ended and reported. */
  readonly maxSeconds: number;
  /** Number of times that each system is measured. Their order alternates. */
  readonly rounds: number;
  /** Folder with another build of Tidemark to measure too. */
  readonly before: string | undefined;
  readonly output: 'table' | 'json';
}

export const USAGE = `usage: node tools/bench/dist/client/main.js [options]

Measures a Tidemark server or cluster with its own client, over gRPC.

  --partitions 1,16      --sizes 100,1024      --acks 1,all      --flush ack,os
  --brokers 1            of each system, each also a controller
  --replicas 1,3         replication factors (default: as many as brokers); min.insync.replicas is one less
  --rates 2000,10000     also at these rates, in records a second, for 15 s each
  --idle 0               seconds each topic is left alone first, for the processor time of doing nothing
  --megabytes 50         data each measurement writes
  --max-seconds 120       limit of one measurement
  --rounds 1             measure each system this many times in turn, and show medians with their range
  --before DIR           also measure the build of Tidemark in this checkout, with its own client
  -o, --output FORMAT    table (default) or json
`;

function numbers(text: string, name: string): readonly number[] {
  return text.split(',').map((item) => {
    const value = Number(item);
    if (!Number.isSafeInteger(value) || value < 1)
      throw new Error(`--${name}: "${item}" is not a positive number`);
    return value;
  });
}

/** Throws an Error with a message for the user. Returns undefined if help was requested. */
export function parseOptions(args: readonly string[]): BenchOptions | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: {
      partitions: { type: 'string', default: '1,16' },
      sizes: { type: 'string', default: '100,1024' },
      acks: { type: 'string', default: '1,all' },
      flush: { type: 'string', default: 'ack,os' },
      brokers: { type: 'string', default: '1' },
      replicas: { type: 'string' },
      rates: { type: 'string' },
      idle: { type: 'string', default: '0' },
      megabytes: { type: 'string', default: '50' },
      'max-seconds': { type: 'string', default: '120' },
      rounds: { type: 'string', default: '1' },
      before: { type: 'string' },
      output: { type: 'string', short: 'o', default: 'table' },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (values.help) return undefined;
  const brokers = numbers(values.brokers, 'brokers')[0]!;
  const replicas = numbers(values.replicas ?? values.brokers, 'replicas');
  const tooMany = replicas.find((factor) => factor > brokers);
  if (tooMany !== undefined) throw new Error(`--replicas ${tooMany}: there are only ${brokers} brokers`);
  return {
    brokers,
    replicas,
    rates: values.rates === undefined ? [] : numbers(values.rates, 'rates'),
    idleSeconds: values.idle === '0' ? 0 : numbers(values.idle, 'idle')[0]!,
    partitions: numbers(values.partitions, 'partitions'),
    sizes: numbers(values.sizes, 'sizes'),
    acks: choices(values.acks, 'acks', ['1', 'all']),
    flushPolicies: choices(values.flush, 'flush', ['ack', 'os']),
    megabytes: numbers(values.megabytes, 'megabytes')[0]!,
    maxSeconds: numbers(values['max-seconds'], 'max-seconds')[0]!,
    rounds: numbers(values.rounds, 'rounds')[0]!,
    before: values.before,
    output: choices(values.output, 'output', ['table', 'json'])[0]!,
  };
}
