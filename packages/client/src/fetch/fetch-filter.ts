// Tells brokers which records a consumer gets: the ones for its group, or the ones that match its own
// bindings.
import { TidemarkError } from '@tidemark/core';
import { toWireBinding, type Binding } from '../binding.ts';
import type { FetchFilter } from './fetch-connection.ts';

/** Builds the filter for fetch requests. Throws INVALID_CONFIG if both a group and bindings are given. */
export function fetchFilterOf(
  groupId: string | undefined,
  bindings: readonly Binding[] | undefined,
): FetchFilter | undefined {
  if (bindings === undefined) return groupId === undefined ? undefined : { groupId };
  if (groupId !== undefined) {
    const text = `bindings cannot be combined with a group, because its members must get the same records: use admin.groups.bind('${groupId}', topic, bindings)`;
    throw new TidemarkError('INVALID_CONFIG', text);
  }
  return { inlineBindings: { bindings: [bindings].flat().map(toWireBinding) } };
}
