// The memory of a reader in tests, with a limit of its own.

import { ByteBudget } from '@tidemark/async';
import type { ResponseMemory } from '@tidemark/replica';

export const readerMemory = (maxBytes = 16 * 1024 * 1024): ByteBudget & ResponseMemory =>
  Object.assign(new ByteBudget(maxBytes, Infinity), { maxBytes });
