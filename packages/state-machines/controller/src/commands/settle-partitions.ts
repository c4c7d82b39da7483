// SettlePartitions: continues partition changes caused by broker changes that were too many for one command.
// Issued by the active controller.

import { int32 } from '../field-codecs.ts';
import { reconcileRemainingPartitions } from '../partitions/partition-reconciliation.ts';
import { defineCommand, commandResult } from './command.ts';

export const settlePartitions = defineCommand({
  type: 'settlePartitions',
  code: 6,
  fields: {},
  /** Number of changed partitions. */
  response: { changed: int32() },
  handle: (_, { image, config }) => {
    const records = reconcileRemainingPartitions(image, config);
    return commandResult({ changed: records.length }, records);
  },
});
