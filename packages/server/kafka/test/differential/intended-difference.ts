// The form of the entries in intended-differences.ts.

/** A string must be equal, and a regular expression must match the whole text. */
type Pattern = string | RegExp;

/** Differences that an entry explains. See `Difference` in compare.ts for the texts. */
export interface Match {
  readonly field: Pattern;
  readonly kafka: Pattern;
  readonly tidemark: Pattern;
  /** Is searched for in the scenario and input, such as `Fetch/records maxBytes=0`. */
  readonly input: RegExp;
  readonly versions: readonly [number, number];
}

export interface IntendedDifference {
  /** For docs/reference/kafka.md, in Markdown: what Tidemark does, and what Kafka does instead. */
  readonly text: string;
  /**
   * Missing if the sequences cannot show the difference, for example because it needs several brokers or a
   * restart.
   */
  readonly matches?: readonly Match[];
}

export const match = (
  field: Pattern,
  kafka: Pattern,
  tidemark: Pattern,
  input: RegExp,
  versions: Match['versions'] = [0, Infinity],
): Match => ({ field, kafka, tidemark, input, versions });
