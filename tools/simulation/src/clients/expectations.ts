// Expectations of production clients. Every run checks all of them. To merge a check before its fix, leave
// its name out of `defaultExpectations`: then only `--strict` checks it.

const expectationNames = [
  /**
   * A group reads a deleted and recreated topic from its start. Offsets committed for the old topic do not
   * apply.
   */
  'offsets-by-topic-id',
  /**
   * This also holds with auto.offset.reset=latest, if a member that had partitions before the topic was
   * created is still running.
   */
  'recreated-topic-from-start',
  /** A new partition can be written to by its number. */
  'new-partition-by-number',
  /** An unauthorized topic does not prevent the other topics of a subscription from being read. */
  'forbidden-topic-apart',
] as const;
export type Expectation = (typeof expectationNames)[number];

/** Expectations that every run checks. */
export const defaultExpectations: readonly Expectation[] = expectationNames;

/** Set by `--strict` for the processes that run seeds. */
export const STRICT_VARIABLE = 'TIDEMARK_SIM_STRICT';

export function enabledExpectations(): ReadonlySet<Expectation> {
  return new Set(process.env[STRICT_VARIABLE] === undefined ? defaultExpectations : expectationNames);
}
