// The second node of the fixtures, which has lost power. Its directory has what a shutdown removes, and what
// would disturb the other parts: a journal, the report of a lost journal, a jump of the clock and recent
// retry IDs.
import { existsSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { until } from '../eventually.ts';
import type { Content } from './content.ts';
import { DAY_MS, FixtureNode, MINUTE_MS, WRITTEN_AT_MS } from './fixture-node.ts';
import { addDebounced } from './queue-steps.ts';

/** The time of the checks. Retry IDs last for at most ten minutes. */
export const AFTER_CRASH_MS = WRITTEN_AT_MS + 5 * MINUTE_MS;

const STOPPED_MS = 2 * DAY_MS;
/** A checkpoint would void the entries of the journal. */
const SETTINGS = { 'log.flush.offset.checkpoint.interval.ms': `${DAY_MS}` };

const TOPIC = 'journaled';
/** A broker uses its journal only while many partitions are active. */
const PARTITIONS = Array.from({ length: 32 }, (_, partition) => partition);
const valueOf = (partition: number, offset: number): string => `<record ${offset} of ${partition}>`;

/** The details of all problems that the health check reports. */
async function healthOf({ admin }: FixtureNode): Promise<string> {
  return (await admin.cluster.health()).reasons.map(({ detail }) => detail).join('\n');
}

interface LastRecords {
  readonly offset: number;
  /** The partitions whose last record is in the journal. The others have synced their segments. */
  readonly partitions: readonly number[];
}

/** Writes to all partitions until the journal has the last records of several. */
async function fillJournal(node: FixtureNode): Promise<LastRecords> {
  await node.admin.topics.create({ name: TOPIC, partitions: PARTITIONS.length });
  const path = join(node.server.dataDirectory, 'journal/entries');
  let offset = -1;
  let partitions: number[] = [];
  await until(async () => {
    offset += 1;
    await Promise.all(
      PARTITIONS.map((partition) =>
        node.plain.send({ topic: TOPIC, partition, value: valueOf(partition, offset) }),
      ),
    );
    if (!existsSync(path)) return false;
    const journal = readFileSync(path);
    partitions = PARTITIONS.filter((partition) => journal.includes(valueOf(partition, offset)));
    return partitions.length > 1;
  });
  return { offset, partitions };
}

/** A killed process leaves its unsynced writes in the segments, but a power failure does not. */
function cutSegments(dataDirectory: string, { offset, partitions }: LastRecords): void {
  for (const partition of partitions) {
    const path = join(dataDirectory, `${TOPIC}-${partition}`, '00000000000000000000.log');
    const position = readFileSync(path).indexOf(valueOf(partition, offset));
    if (position >= 0) truncateSync(path, position);
  }
}

async function addRetriedJobs(node: FixtureNode): Promise<void> {
  await node.admin.queues.create('debounced', { partitions: 1 });
  await node.admin.configs.alter({
    resource: { type: 'topic', name: 'debounced' },
    changes: { 'record.id.window.ms': `${10 * MINUTE_MS}` },
  });
  for (const retryId of ['older', 'newer']) await addDebounced(node, retryId);
}

export async function writeCrashedNode(folder: string): Promise<void> {
  const earlier = await FixtureNode.start(folder, WRITTEN_AT_MS - STOPPED_MS, SETTINGS);
  await earlier.admin.topics.create({ name: 'lost', partitions: 1 });
  await earlier.plain.send({ topic: 'lost', value: 'only' });
  await earlier.close();
  // A marker without its file means that a journal was lost.
  writeFileSync(join(earlier.server.dataDirectory, 'active-journal'), '');

  const node = await FixtureNode.start(folder, WRITTEN_AT_MS, SETTINGS);
  await until(async () => (await healthOf(node)).includes('has jumped'));
  const last = await fillJournal(node);
  await addRetriedJobs(node);
  // The last records differ from one run to the next, so a group remembers one of them for the check.
  await node.admin.groups.alterOffsets(TOPIC, [
    { topic: TOPIC, partition: last.partitions[0]!, offset: last.offset },
  ]);
  await node.server.kill();
  cutSegments(node.server.dataDirectory, last);
}

export const CRASHED_CONTENTS: readonly Pick<Content, 'name' | 'since' | 'check'>[] = [
  {
    name: 'records that are only in the journal',
    since: '0.2.0',
    async check(node) {
      const { partition, offset } = (await node.admin.groups.listOffsets(TOPIC))[0]!;
      const ends = await node.admin.topics.listOffsets(
        PARTITIONS.map((each) => ({ topic: TOPIC, partition: each, spec: 'end' as const })),
      );
      expect(ends.map((end) => end.offset)).to.deep.equal(PARTITIONS.map(() => offset + 1));
      const records = await node.readUntil(TOPIC, valueOf(partition, offset), partition);
      expect(records.map(({ value }) => value)).to.deep.equal(
        Array.from({ length: offset + 1 }, (_, each) => valueOf(partition, each)),
      );
    },
  },
  {
    name: 'the retry IDs of jobs that also have an ID',
    since: '0.2.0',
    async check(node) {
      // If its retry ID were forgotten, this job would replace the newer one.
      await addDebounced(node, 'older');
      expect(await node.tidemark.queue('debounced').find('report')).to.include({ data: 'newer' });
    },
  },
  {
    name: 'the report of a lost journal',
    since: '0.2.0',
    async check(node) {
      const { reasons } = await node.admin.cluster.health();
      const detail = reasons.find(({ what }) => what === 'lost-journals')?.detail;
      expect(detail).to.include('lost-0').and.not.include(TOPIC);
    },
  },
  {
    name: 'a jump of the clock that is still in doubt',
    since: '0.2.0',
    async check({ admin }) {
      expect((await admin.cluster.acceptTime()).skippedMs).to.be.closeTo(STOPPED_MS, 10 * MINUTE_MS);
    },
  },
];
