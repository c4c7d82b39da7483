// For requests whose items succeed or fail one by one: an item that cannot be translated gets its own error,
// and the others are still handled.

import { errorName, failure, TidemarkError } from '@tidemark/core';
import { failureDetail, type ResponseError } from '@tidemark/messages';

export interface CheckedItems<Item, Valid> {
  readonly valid: Valid[];
  /** Takes one result for each valid item, and returns one for each item of the request. */
  complete<Result>(
    results: readonly Result[],
    rejected: (item: Item, error: ResponseError) => Result,
  ): Result[];
}

/** `translate` throws a `TidemarkError` for an invalid item. */
export function checkItems<Item, Valid>(
  items: readonly Item[],
  translate: (item: Item) => Valid,
): CheckedItems<Item, Valid> {
  const valid: Valid[] = [];
  const outcomes = items.map((item) => {
    try {
      return valid.push(translate(item)) - 1;
    } catch (thrown) {
      if (!(thrown instanceof TidemarkError)) throw thrown;
      return failureDetail(failure(errorName(thrown.code), thrown.detail));
    }
  });
  return {
    valid,
    complete: (results, rejected) =>
      outcomes.flatMap((outcome, at) =>
        typeof outcome === 'number' ? results.slice(outcome, outcome + 1) : [rejected(items[at]!, outcome)],
      ),
  };
}
