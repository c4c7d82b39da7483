// AdminService.PruneBackups. It can delete objects that other clusters have written, so it requires `alter`
// on the cluster.

import { isFailure } from '@tidemark/core';
import type { PruneBackupsRequestOutput, PruneBackupsResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { onBackupBroker } from './describe-backup.ts';
import { limitWait } from './restore-topic.ts';

export const pruneBackups = defineRequest({
  name: 'PruneBackups',
  cost: perEntry,
  allow: onCluster('alter'),
  handle: (context: NodeContext, request: PruneBackupsRequestOutput): Promise<PruneBackupsResponse> =>
    onBackupBroker(context, async (backups) => {
      const deletedFolders = await backups.prune(request.requestId, request, limitWait(request.maxWaitMs));
      if (deletedFolders === undefined) return { isRunning: true, detail: backups.delay ?? '' };
      return isFailure(deletedFolders) ? deletedFolders : { deletedFolders };
    }),
});
