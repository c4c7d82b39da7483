// A simulated disk keeps its files in memory and copies them at a crash, so a reserve of the real size would
// dominate the time of a test.

import type { NodeSettings } from '@tidemark/node';

const RESERVE_BYTES = 16 * 1024;

export const withSmallReserve = (settings: NodeSettings): NodeSettings => ({
  ...settings,
  folder: { ...settings.folder, reserveBytes: RESERVE_BYTES },
});
