// AdminService.CreateBackup. It briefly pauses all commits, so it needs permission to alter the cluster.

import { isFailure } from '@tidemark/core';
import type { CreateBackupRequestOutput, CreateBackupResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { onBackupBroker } from './describe-backup.ts';
import { limitWait } from './restore-topic.ts';

export const createBackup = defineRequest({
  name: 'CreateBackup',
  cost: perEntry,
  allow: onCluster('alter'),
  handle: (context: NodeContext, request: CreateBackupRequestOutput): Promise<CreateBackupResponse> =>
    onBackupBroker(context, async (backups) => {
      const status = await backups.create(request.requestId, limitWait(request.maxWaitMs));
      if (status === undefined) return { isRunning: true, detail: backups.delay ?? '' };
      return isFailure(status) ? status : { status };
    }),
});
