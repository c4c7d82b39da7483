// A topic with `access.mode=read-only` takes no new records.

import { checkWritable } from '../../access-mode.ts';
import type { AppendCheck } from '../pending-append.ts';

export const accessModeCheck: AppendCheck = ({ partition, sent }) => checkWritable(partition, sent.batches);
