// How the start of a coordinator depends on the number of earlier commits, which all replace the same state.
import type { Admin } from '@tidemark/client/admin';
import type { Series } from './figures.ts';
import { TOPIC } from './load.ts';
import { createTopic, eachSize, withAdmin, type Progress } from './series.ts';

const PARTITIONS = 200;
const CALLERS = 8;

async function commit(admin: Admin, offset: number): Promise<void> {
  const offsets = Array.from({ length: PARTITIONS }, (_, partition) => ({ topic: TOPIC, partition, offset }));
  for (const { error } of await admin.groups.alterOffsets('scaling', offsets))
    if (error !== undefined) throw error;
}

export async function coordinatorSeries(isSmall: boolean, progress: Progress): Promise<Series> {
  const lines = await eachSize(
    [500, 5_000],
    isSmall,
    (size) => progress(`${size} commits`),
    async (commits, broker) => {
      await createTopic(broker, PARTITIONS);
      await withAdmin(broker, async (admin) => {
        // The first commit creates the internal topic.
        await commit(admin, 0);
        broker.usage();
        let sent = 0;
        const call = async (): Promise<void> => {
          while (sent < commits) await commit(admin, ++sent);
        };
        await Promise.all(Array.from({ length: CALLERS }, call));
      });
      const commitCpuMs = (broker.usage().cpuSeconds * 1_000) / commits;
      const startMs = performance.now();
      await broker.restart('SIGKILL');
      await withAdmin(broker, (admin) => commit(admin, commits + 1));
      return [commitCpuMs, performance.now() - startMs, broker.usage().cpuSeconds * 1_000];
    },
  );
  return {
    name: `Coordinator: from a kill to the next commit of ${PARTITIONS} offsets`,
    size: 'COMMITS',
    columns: ['CPU-MS/COMMIT', 'NEXT-COMMIT-MS', 'START-CPU-MS'],
    plotted: [0, 1, 2],
    lines,
  };
}
