// What `Queue.add` resolves with.
import { TidemarkError } from '@tidemark/core';
import { derivedJobId } from '@tidemark/record';
import type { Receipt } from '../producer/receipt.ts';
import type { BufferedWrite } from './transaction-buffer.ts';

export interface AddResult {
  /**
   * The ID of the job: the `id` option if it was given, or else an ID derived from the job's position in the
   * log, such as `@Xk3f9aQ1:3:1042:7`. In a transaction, reading a derived ID before the commit throws
   * INVALID_TXN_STATE.
   */
  readonly id: string;
  /**
   * True if the job was not added because another job has its ID. In a transaction, this is undefined until
   * the commit.
   */
  readonly isDuplicate?: boolean;
  /**
   * True if this job replaced an earlier job with the same ID. The field is present only with the `debounce`
   * option.
   */
  readonly hasReplaced?: boolean;
}

/**
 * Builds the result of an add. In a transaction there is no `receipt` yet, so the result has getters that
 * read the receipt from `write` after the commit.
 */
export function addResult(
  { id, debounce }: { readonly id?: string | undefined; readonly debounce?: unknown },
  receipt: Receipt | undefined,
  write: () => BufferedWrite,
): AddResult {
  if (receipt !== undefined) {
    // A retry gets the result of the attempt that has stored the job.
    const isDuplicate = receipt.isDuplicateJob === true && receipt.isRepeated !== true;
    const result = { id: id ?? derivedJobId(receipt), isDuplicate };
    return debounce === undefined ? result : { ...result, hasReplaced: receipt.hasReplacedJob === true };
  }
  const get = (): string => {
    const committed = write().receipt;
    if (committed !== undefined) return derivedJobId(committed);
    const text =
      'the job has no ID until its transaction is committed; read it afterwards, or add the job with the option id';
    throw new TidemarkError('INVALID_TXN_STATE', text);
  };
  const isDuplicate = (): boolean | undefined => {
    const committed = write().receipt;
    return committed && committed.isDuplicateJob === true;
  };
  // The getters are not enumerable, so that logging the result does not throw.
  return Object.defineProperties(
    {},
    { id: id === undefined ? { get } : { value: id, enumerable: true }, isDuplicate: { get: isDuplicate } },
  ) as AddResult;
}
