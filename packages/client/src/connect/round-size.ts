// Decides how many records `Topic.process` commits together. A commit takes several round trips, during which
// no handler runs, so a worker that is far from its brokers needs larger rounds.

/**
 * The initial and minimum number of records per commit. After a crash or a rejected write, up to this many
 * records are committed one by one to find the cause.
 */
export const BASE_ROUND_RECORDS = 500;
const MAX_ROUND_RECORDS = 8_000;
/**
 * Rounds grow only while a commit takes a time in this range. A faster commit needs no larger round. A slower
 * commit is probably slow because of its size, and must stay far from its timeout.
 */
const DISTANT_COMMIT_MS = { min: 50, max: 1_500 };
/**
 * A round grows only if its handlers took less than this, so that twice as many records still fit into the
 * time limit of a round.
 */
const MAX_HANDLERS_MS = 400;

export class RoundSize {
  #records = BASE_ROUND_RECORDS;
  /**
   * After a failure, the number of records to commit before rounds may grow again. If the failure repeats, it
   * then happens in a small round.
   */
  #cautiousRecords = 0;

  get records(): number {
    return this.#records;
  }

  committed(records: number, handlersMs: number, commitMs: number): void {
    this.#cautiousRecords = Math.max(0, this.#cautiousRecords - records);
    let next = records;
    if (commitMs < DISTANT_COMMIT_MS.min || commitMs > DISTANT_COMMIT_MS.max) next = records >> 1;
    else if (this.#cautiousRecords === 0 && handlersMs < MAX_HANDLERS_MS) next = 2 * records;
    this.#records = Math.max(BASE_ROUND_RECORDS, Math.min(next, MAX_ROUND_RECORDS));
  }

  failed(): void {
    this.#cautiousRecords = Math.max(this.#cautiousRecords, this.#records);
    this.#records = BASE_ROUND_RECORDS;
  }
}
