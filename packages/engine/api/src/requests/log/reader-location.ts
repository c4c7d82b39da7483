// The rack that a fetch names, with which followers may serve it (KIP-392).

import type { ReaderLocation } from '@tidemark/replica';
import type { Caller } from '../../access/caller.ts';

export function readerLocationOf({ host, clientId }: Caller, rack = ''): ReaderLocation | undefined {
  return rack === '' ? undefined : { rack, client: `${host}/${clientId}` };
}
