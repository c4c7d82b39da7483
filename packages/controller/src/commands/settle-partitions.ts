// SettlePartitions: continues partition changes caused by broker changes that were too many for one command. Issued by the active
// controller.

import { int32 } from '../fields.ts';
import { settleLeftovers } from '../partitions/partition-settling.ts';
import { command, handled } from './command.ts';

export const settlePartitions = command({
  type: 'settlePartitions',
  code: 6,
  fields: {},
  /** Number of changed partitions. */
  response: { changed: int32() },
  handle: (_, { image, config }) => {
    const records = settleLeftovers(image, config);
    return handled({ changed: records.length }, records);
  },
});
