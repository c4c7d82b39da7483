// Converts the isolation level of a request.

import type { IsolationLevel } from '@tidemark/core';
import { MalformedRequest, type IsolationLevelOutput } from '@tidemark/messages';

/**
 * Throws `MalformedRequest` for an unknown level, because a reader must not get aborted records by mistake.
 */
export function isolationLevelOf(level: IsolationLevelOutput): IsolationLevel {
  switch (level) {
    case 'ISOLATION_LEVEL_UNSPECIFIED':
    case 'ISOLATION_LEVEL_READ_UNCOMMITTED':
      return 'read_uncommitted';
    case 'ISOLATION_LEVEL_READ_COMMITTED':
      return 'read_committed';
    default:
      throw new MalformedRequest(`isolation_level ${level as string} is unknown`);
  }
}
