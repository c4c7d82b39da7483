// Checks the differences of a run against the table of intended ones.

import { compareExchanges, describeDifferences, type Difference } from './compare.ts';
import type { Match } from './intended-difference.ts';
import { intendedDifferences } from './intended-differences.ts';
import type { Exchange } from './sequence.ts';

const isLike = (pattern: string | RegExp, text: string): boolean =>
  typeof pattern === 'string' ? pattern === text : new RegExp(`^(?:${pattern.source})$`).test(text);

const explains = (match: Match, { scenario, input, version, field, kafka, tidemark }: Difference): boolean =>
  match.input.test(`${scenario} ${input}`) &&
  match.versions[0] <= version &&
  version <= match.versions[1] &&
  isLike(match.field, field) &&
  isLike(match.kafka, kafka) &&
  isLike(match.tidemark, tidemark);

function classify(differences: readonly Difference[]) {
  const matches = Object.values(intendedDifferences).flatMap((entries) =>
    entries.flatMap((entry) => entry.matches ?? []),
  );
  const unused = new Set(matches);
  const unintended = differences.filter((difference) => {
    const found = matches.find((match) => explains(match, difference));
    if (found !== undefined) unused.delete(found);
    return found === undefined;
  });
  return {
    unintended,
    unused: [...unused].map(({ field, kafka, tidemark, input }) => [field, kafka, tidemark, input].join(' ')),
  };
}

export interface Verdict {
  /** The number of requests whose responses were compared. */
  readonly compared: number;
  /** The number of fields in which they differ as intended. */
  readonly intended: number;
  /** Descriptions of all other differences. */
  readonly unintended: readonly string[];
  /** Matches of the table that explain no difference. */
  readonly unused: readonly string[];
}

/** Takes the results of the same sequences, in the same order. */
export function verdictOf(kafka: readonly Exchange[], tidemark: readonly Exchange[]): Verdict {
  const comparisons = kafka.map((exchange, at) => compareExchanges(exchange, tidemark[at]!));
  const differences = comparisons.flatMap((each) => each.differences);
  const { unintended, unused } = classify(differences);
  return {
    compared: comparisons.reduce((sum, { compared }) => sum + compared, 0),
    intended: differences.length - unintended.length,
    unintended: describeDifferences(unintended),
    unused,
  };
}
