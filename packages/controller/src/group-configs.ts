// Overrides of group settings in the metadata image.

import { ImageTable } from './image/image-table.ts';

export interface GroupConfigs {
  readonly groupId: string;
  /** Contains at least one override. */
  readonly configs: ReadonlyMap<string, string>;
}

export const groupConfigTable = new ImageTable<GroupConfigs>('groupConfigs', ({ groupId }) => groupId);
