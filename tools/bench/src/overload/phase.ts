// What a load generator is told to do, and what it reports. Generators are processes: `load/streams` with
// `-calls`, and one with the Node client in the chaos tests.
import type { LineProcess } from './line-process.ts';

/** This many callers in a loop warm a cluster up. The search for its capacity begins above their rate. */
const CALLERS = 64;
const DEADLINE_MS = 2_000;

/** Either callers wait for each response, or `rate` calls per second start whatever becomes of them. */
export type Phase = ({ readonly callers: number } | { readonly rate: number }) & {
  /** An integer. */
  readonly seconds: number;
  readonly deadlineMs: number;
};

/** The number of events of each kind. */
export type Counts = Readonly<Record<string, number>>;

export interface Tally {
  /** The calls that were really started. A generator that lacks CPU time starts fewer than planned. */
  readonly offered: number;
  /** The calls that succeeded within their deadlines, also after the end of the phase. */
  readonly succeeded: number;
  /** The successes in each second of the phase. */
  readonly perSecond: readonly number[];
  readonly failures: Counts;
  /** The CPU time of the generator. */
  readonly cpuSeconds: number;
}

export type Generator = LineProcess<Phase, Tally>;

/** Compares the statuses of all writes of a generator for the HTTP API with the records in its topic. */
export interface Audit {
  /** The writes with status 200. */
  readonly acknowledged: number;
  /** The writes with a status from 400 to 499. */
  readonly refused: number;
  /** The writes with another status, or none. */
  readonly unknown: number;
  /** The acknowledged writes without a record. */
  readonly missing: number;
  /** The records of refused writes, and the second records of other writes. */
  readonly unexpected: number;
}

export type AuditedGenerator = LineProcess<{ readonly audit: true }, Audit>;

/** `load/streams` with `-hold`. `ended` counts the streams that have ended since the previous response. */
export type HeldStreams = LineProcess<object, { readonly open: number; readonly ended: Counts }>;

export const inLoop = (seconds: number): Phase => ({ callers: CALLERS, seconds, deadlineMs: DEADLINE_MS });

export const atRate = (rate: number, seconds: number): Phase => ({ rate, seconds, deadlineMs: DEADLINE_MS });

export const successRate = ({ perSecond }: Tally): number =>
  perSecond.reduce((sum, count) => sum + count, 0) / perSecond.length;

export const offeredRate = ({ offered, perSecond }: Tally): number => offered / perSecond.length;
