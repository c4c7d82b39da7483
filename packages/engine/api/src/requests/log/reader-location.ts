// Extracts the client's rack from a fetch, so that a follower in the same rack can serve the client
// (KIP-392).

import type { ReaderLocation } from '@tidemark/replica';
import type { Caller } from '../../access/caller.ts';

export function readerLocationOf({ host, clientId }: Caller, rack = ''): ReaderLocation | undefined {
  return rack === '' ? undefined : { rack, client: `${host}/${clientId}` };
}
