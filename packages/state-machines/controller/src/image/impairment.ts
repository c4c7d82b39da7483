// A reason why a running broker is a worse leader than others. `brokers/impairments.ts` has the rules.

import { listOf, struct, text, type CodecValue } from '@tidemark/codec';
import { enumOf } from '../field-codecs.ts';

/** Encoded by position, so new kinds go at the end. */
export const IMPAIRMENT_KINDS = ['clock', 'disk', 'link'] as const;
export type ImpairmentKind = (typeof IMPAIRMENT_KINDS)[number];

const impairment = struct({
  kind: enumOf(...IMPAIRMENT_KINDS),
  /** A clause about the broker for operators, such as "its disk is full". */
  cause: text,
});
export type Impairment = CodecValue<typeof impairment>;
export const impairmentList = listOf(impairment);

/**
 * A leader with a wrong clock only delays timed work, one with a cut link serves some of its clients, and one
 * with a full disk accepts no records. Each weight exceeds the sum of the smaller ones.
 */
const WEIGHTS: Readonly<Record<ImpairmentKind, number>> = { clock: 1, link: 2, disk: 4 };

/** Orders brokers from the best leader to the worst. A broker without impairments has 0. */
export function severityOf(impairments: readonly Impairment[]): number {
  return impairments.reduce((sum, { kind }) => sum + WEIGHTS[kind], 0);
}
