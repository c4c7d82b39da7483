// AdminService.DescribeLogDirs: returns the size and free space of this node's log directory.

import {
  errorDetail,
  type DescribeLogDirsRequestOutput,
  type DescribeLogDirsResponse,
} from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';

export const describeLogDirs = defineRequest({
  name: 'DescribeLogDirs',
  cost: perEntry,
  allow: onCluster('describe'),
  async handle(
    { config, logDirSpace }: NodeContext,
    _request: DescribeLogDirsRequestOutput,
  ): Promise<DescribeLogDirsResponse> {
    if (logDirSpace === undefined) return { logDirs: [] };
    try {
      return { logDirs: [await logDirSpace()] };
    } catch (cause) {
      // A failed statfs does not end the process. Reads and writes of the log detect a broken disk.
      const error = errorDetail(
        'KAFKA_STORAGE_ERROR',
        `the size of the file system is not available: ${String(cause)}`,
      );
      return { logDirs: [{ path: config.get('log.dirs')[0]!, error, totalBytes: -1, usableBytes: -1 }] };
    }
  },
});

/**
 * Handles AlterReplicaLogDirs, which exists only in Kafka's protocol (KIP-113). A broker has a single log
 * directory, so nothing moves, and the response names that directory.
 */
export const alterReplicaLogDirs = defineRequest({
  name: 'AlterReplicaLogDirs',
  cost: perEntry,
  allow: onCluster('alter'),
  handle: describeLogDirs.handle,
});
