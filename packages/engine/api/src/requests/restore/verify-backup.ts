// AdminService.VerifyBackup. It downloads a whole backup of any cluster in the bucket, so it needs the same
// permission as a restore.

import { isFailure } from '@tidemark/core';
import type { VerifyBackupRequestOutput, VerifyBackupResponse } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { onBackupBroker } from './describe-backup.ts';
import { limitWait } from './restore-topic.ts';

export const verifyBackup = defineRequest({
  name: 'VerifyBackup',
  cost: perEntry,
  allow: onCluster('alter'),
  handle: (context: NodeContext, request: VerifyBackupRequestOutput): Promise<VerifyBackupResponse> =>
    onBackupBroker(context, async (backups) => {
      const verification = await backups.verify(request.requestId, request, limitWait(request.maxWaitMs));
      if (verification === undefined) return { isRunning: true };
      return isFailure(verification) ? verification : { verification };
    }),
});
