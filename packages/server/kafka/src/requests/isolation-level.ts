// The isolation level of Fetch and ListOffsets: 0 for read_uncommitted, 1 for read_committed.

import type { IsolationLevelOutput } from '@tidemark/messages';

/** An unknown number is rejected by `api`. */
export function isolationLevel(code: number): IsolationLevelOutput {
  if (code === 0) return 'ISOLATION_LEVEL_READ_UNCOMMITTED';
  return code === 1 ? 'ISOLATION_LEVEL_READ_COMMITTED' : (String(code) as IsolationLevelOutput);
}
