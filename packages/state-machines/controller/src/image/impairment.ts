// A reason why a running broker is a worse leader than others. `brokers/impairments.ts` has the rules.

import { listOf, struct, text, type CodecValue } from '@tidemark/codec';
import { enumOf } from '../field-codecs.ts';

/** Encoded by position, so new kinds go at the end. */
export const IMPAIRMENT_KINDS = ['clock', 'disk', 'link', 'crashes', 'settings'] as const;
export type ImpairmentKind = (typeof IMPAIRMENT_KINDS)[number];

const impairment = struct({
  kind: enumOf(...IMPAIRMENT_KINDS),
  /** A clause about the broker for operators, such as "its disk is full". */
  cause: text,
});
export type Impairment = CodecValue<typeof impairment>;
export const impairmentList = listOf(impairment);

const UNFIT_KINDS: readonly ImpairmentKind[] = ['crashes', 'settings'];

/** Whether the impairment makes a broker unfit; see `brokers/fitness.ts`. */
export const isUnfitKind = (kind: ImpairmentKind): boolean => UNFIT_KINDS.includes(kind);

/**
 * A leader with a wrong clock only delays timed work, one with a cut link serves some of its clients, and one
 * with a full disk accepts no records. An unfit one comes last. Each weight exceeds the sum of the smaller
 * ones.
 */
const WEIGHTS: Readonly<Record<ImpairmentKind, number>> = {
  clock: 1,
  link: 2,
  disk: 4,
  crashes: 8,
  settings: 16,
};

/** Orders brokers from the best leader to the worst. A broker without impairments has 0. */
export function severityOf(impairments: readonly Impairment[]): number {
  return impairments.reduce((sum, { kind }) => sum + WEIGHTS[kind], 0);
}

/**
 * 0.1.0 cannot decode the kinds of unfit brokers. Below `metadata.version` 5, they are therefore stored as
 * `clock`, with the real kind before the cause. To 0.1.0, that kind means only that other replicas should
 * lead.
 */
export const toFirstLevel = ({ kind, cause }: Impairment): Impairment =>
  isUnfitKind(kind) ? { kind: 'clock', cause: `${kind}: ${cause}` } : { kind, cause };

/** Reverts `toFirstLevel`. */
export function fromFirstLevel(stored: Impairment): Impairment {
  const kind = UNFIT_KINDS.find((each) => stored.kind === 'clock' && stored.cause.startsWith(`${each}: `));
  return kind === undefined ? stored : { kind, cause: stored.cause.slice(`${kind}: `.length) };
}
