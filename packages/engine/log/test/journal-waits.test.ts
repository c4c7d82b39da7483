// How long an operation waits for the journal when many logs have entries in it.

import { expect } from 'chai';
import { defaultLogConfig, type LogManager, type PartitionLog } from '@tidemark/log';
import { SimClock, SimDisk } from '@tidemark/simulation';
import { appended, at, openLog, openLogManager } from './scenario.ts';

const LOGS = 128;
const SYNC_MS = 10;
const journal = { capacityBytes: 256 * 1024, maxEntryBytes: 4096, fewLogs: 0, writesBeforeCreation: 0 };

interface BusyFolder {
  readonly clock: SimClock;
  readonly logManager: LogManager;
  readonly logs: readonly PartitionLog[];
}

/** A folder in which only the syncs of files take time. */
async function busyFolder(): Promise<BusyFolder> {
  const clock = new SimClock();
  const disk = new SimDisk({ clock, latencyMs: (operation) => (operation === 'sync' ? SYNC_MS : 0) });
  const world = await clock.settle(openLogManager(disk, { clock, journal }));
  const { logManager } = world;
  logManager.enableJournal();
  const names = Array.from({ length: LOGS }, (_, index) => `t-${index}`);
  const logs = await clock.settle(Promise.all(names.map((name) => openLog(world, defaultLogConfig, name))));
  // The first round creates the segments and the journal.
  for (let round = 0; round < 3; round++) {
    await clock.settle(Promise.all(logs.map((log) => appended(log))));
    await clock.advance(100 * SYNC_MS);
  }
  expect(logs.filter((log) => log.syncedOffset < log.flushedOffset)).to.have.length(LOGS);
  return { clock, logManager, logs };
}

describe('a journal with entries of many logs @extended', () => {
  const operations = {
    'a truncation': ({ logs }: BusyFolder) => logs[0]!.truncateTo(at(1)),
    'a shutdown': ({ logManager }: BusyFolder) => logManager.close(),
  };
  for (const [what, operation] of Object.entries(operations)) {
    it(`syncs many segments at a time while ${what} waits`, async () => {
      const folder = await busyFolder();
      const { clock, logs } = folder;
      const done = operation(folder);
      await clock.advance((LOGS / 16) * SYNC_MS);
      expect(logs.filter((log) => log.syncedOffset < log.flushedOffset)).to.have.length(0);
      await clock.settle<unknown>(done);
    });
  }
});
