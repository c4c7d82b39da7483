// What `Queue.add` resolves with.
import { TidemarkError } from '@tidemark/core';
import { derivedJobId } from '@tidemark/record';
import type { Receipt } from '../producer/receipt.ts';
import type { BufferedWrite } from './transaction-buffer.ts';

export interface AddResult {
  /**
   * The option `id`, or else an ID that is derived from the position of the job, such as `@Xk3f9aQ1:3:1042:7`. In a transaction, a job gets its
   * position with the commit, so reading a derived ID earlier throws INVALID_TXN_STATE.
   */
  readonly id: string;
  /** The job was dropped because its ID is taken. In a transaction, this is undefined until the commit has decided it. */
  readonly isDuplicate?: boolean;
  /** Only with `debounce`: an earlier job with this ID was cancelled in favor of this one. */
  readonly hasReplaced?: boolean;
}

/** A job in a transaction has no receipt yet. `write` gets it with the commit. */
export function addResult(
  { id, debounce }: { readonly id?: string | undefined; readonly debounce?: unknown },
  receipt: Receipt | undefined,
  write: () => BufferedWrite,
): AddResult {
  if (receipt !== undefined) {
    const result = { id: id ?? derivedJobId(receipt), isDuplicate: receipt.isDuplicateJob === true };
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
