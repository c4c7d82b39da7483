// Divides a list of named resources into pages. A token is the last name of its page, so it works on any
// broker, and resources that are created or deleted meanwhile do not shift the others.

import { TidemarkError } from '@tidemark/core';
import { fieldInRange } from './field-range.ts';

interface PageRequest {
  readonly prefix: string;
  readonly pageSize: number;
  readonly pageToken: string;
}

const DEFAULT_PAGE_SIZE = 100;
const MAX_PAGE_SIZE = 1_000;
const TOKEN_PREFIX = 'after:';

/**
 * Returns one page of the items whose names begin with `prefix`, sorted by name. Throws INVALID_REQUEST for
 * an invalid page size or token.
 */
export function pageByName<Item>(
  { prefix, pageSize, pageToken }: PageRequest,
  all: readonly Item[],
  name: (item: Item) => string,
): { readonly items: Item[]; readonly nextPageToken: string } {
  const size = fieldInRange('page_size', pageSize, 1, MAX_PAGE_SIZE) ?? DEFAULT_PAGE_SIZE;
  if (pageToken !== '' && !pageToken.startsWith(TOKEN_PREFIX + prefix)) {
    const text = 'page_token is invalid; use the next_page_token of a request with the same prefix';
    throw new TidemarkError('INVALID_REQUEST', text);
  }
  const after = pageToken.slice(TOKEN_PREFIX.length);
  const rest = all
    .filter((item) => name(item) > after && name(item).startsWith(prefix))
    .sort((one, other) => (name(one) < name(other) ? -1 : 1));
  const items = rest.slice(0, size);
  return { items, nextPageToken: rest.length > size ? TOKEN_PREFIX + name(items.at(-1)!) : '' };
}
