// Chooses the waiting transactions that are committed as one. Readers get the same records in the same order as
// from separate commits, but the round trips are needed only once.
import { jobHeaders } from '@tidemark/record';
import type { BufferedWrite } from './transaction-buffer.ts';

/** A group stays far below the size that needs a longer transaction timeout. */
const MAX_BYTES = 2 * 1024 * 1024;
const MAX_RECORDS = 1_000;

export class CommitGroup {
  readonly writes: BufferedWrite[] = [];
  readonly #jobIds = new Set<string>();
  #bytes = 0;

  /** Returns false, and adds nothing, if the transaction needs a later commit. */
  add(writes: readonly BufferedWrite[], bytes: number): boolean {
    if (this.#bytes + bytes > MAX_BYTES || this.writes.length + writes.length > MAX_RECORDS) return false;
    // Whether a job is dropped or replaces another one depends on the committed jobs with its ID.
    const jobIds = writes.flatMap(({ record }) => jobHeaders(record.headers)?.id ?? []);
    if (jobIds.some((id) => this.#jobIds.has(id))) return false;
    for (const id of jobIds) this.#jobIds.add(id);
    this.writes.push(...writes);
    this.#bytes += bytes;
    return true;
  }
}
