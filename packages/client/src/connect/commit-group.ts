// Chooses the waiting transactions that are committed as one. Readers get the same records in the same order
// as from separate commits, but the round trips are needed only once.
import { jobHeaders } from '@tidemark/record';
import type { BufferedWrite } from './transaction-buffer.ts';

/** This limit is below the size at which a transaction needs a longer timeout. */
const MAX_BYTES = 2 * 1024 * 1024;
/**
 * A lane runs one commit at a time, so this limit divided by the commit time is its highest rate. In a busy
 * process, a commit takes half a second, and a lower limit would build up a backlog that slows it further.
 */
const MAX_RECORDS = 5_000;

export class CommitGroup {
  readonly writes: BufferedWrite[] = [];
  readonly #jobIds = new Set<string>();
  #bytes = 0;

  /**
   * Adds the writes of one transaction to the group. Returns false and adds nothing if they do not fit, or
   * reuse a job ID of the group.
   */
  add(writes: readonly BufferedWrite[], bytes: number): boolean {
    if (this.#bytes + bytes > MAX_BYTES || this.writes.length + writes.length > MAX_RECORDS) return false;
    // Two transactions with the same job ID need separate commits, because the broker decides about
    // duplicates and replacements by looking at committed jobs.
    const jobIds = writes.flatMap(({ record }) => jobHeaders(record.headers)?.id ?? []);
    if (jobIds.some((id) => this.#jobIds.has(id))) return false;
    for (const id of jobIds) this.#jobIds.add(id);
    this.writes.push(...writes);
    this.#bytes += bytes;
    return true;
  }
}
