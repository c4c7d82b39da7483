// Implements `tidemark objects list-doubtful` and `delete-doubtful`. The broker deletes only what the listing
// has shown.
import type { Admin, DoubtfulFolder } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure } from '../../exit.ts';
import { formatBytes } from '../../output/quantity.ts';
import { renderList, type Column } from '../../output/report.ts';
import { confirm } from '../confirmation.ts';

type Row = DoubtfulFolder & { readonly topic: string };

const REASONS = {
  conflict:
    'conflict: these objects may have records that the partition lacks. To keep them, run "tidemark restore TOPIC --detach".',
  'no-topic':
    'no-topic: an earlier or copied cluster with the same ID may need these objects, or they have not been restored yet. To keep them, run "tidemark restore TOPIC --as NAME".',
} as const;

const columns: readonly Column<Row>[] = [
  { header: 'topic', cell: ({ topic }) => topic },
  { header: 'partition', cell: ({ partition }) => partition, align: 'right' },
  { header: 'reason', cell: ({ reason }) => reason },
  {
    header: 'offsets',
    cell: ({ offsets }) =>
      offsets.map(({ baseOffset, endOffset }) => `${baseOffset}-${endOffset - 1}`).join() || '-',
  },
  { header: 'objects', cell: ({ objectCount }) => objectCount, align: 'right' },
  { header: 'size', cell: ({ sizeBytes }) => formatBytes(sizeBytes), align: 'right' },
  { header: 'prefix', cell: ({ prefix }) => prefix },
];

export async function listDoubtful(context: CommandContext, names: readonly string[]): Promise<undefined> {
  await withAdmin(context.cluster, (admin) => show(context, admin, names));
}

export async function deleteDoubtful(context: CommandContext, names: readonly string[]): Promise<undefined> {
  await withAdmin(context.cluster, async (admin) => {
    const rows = await show(context, admin, names);
    if (rows.length === 0) return;
    // Objects without a topic are deleted only if the user names the topic. Otherwise, a new cluster that
    // reuses the ID of a lost cluster would delete all stored topics of the lost cluster at once.
    const isSelected = ({ reason }: Row): boolean => reason === 'conflict' || names.length > 0;
    const wanted = rows.filter((row) => row.keepReason === '' && isSelected(row));
    if (!rows.every(isSelected))
      context.io.stderr.write('Objects without a topic are deleted only if you name the topic.\n');
    if (wanted.length > 0)
      await confirm(
        context,
        `Permanently delete the doubtful objects of ${wanted.length} of these ${rows.length} rows? They may be the only copy of their offsets.`,
      );
    let deleted = 0;
    for (const topic of new Set(wanted.map((row) => row.topic))) {
      const ids = wanted.filter((row) => row.topic === topic).map(({ id }) => id);
      deleted += (await admin.topics.deleteDoubtfulObjects(topic, ids)).folders.filter(
        ({ isDeleted }) => isDeleted,
      ).length;
    }
    context.io.stderr.write(`Deleted the objects of ${deleted} of ${rows.length} rows.\n`);
    if (deleted < wanted.length)
      throw new CommandFailure('some objects have changed since they were listed, and are kept', {
        hint: 'another cluster may be writing them: stop it, and run the command again',
      });
    if (deleted < rows.length) throw new CommandFailure('some objects are kept, for the reasons above');
  });
}

async function show(
  context: CommandContext,
  admin: Admin,
  names: readonly string[],
): Promise<readonly Row[]> {
  const rows: Row[] = [];
  const notes = new Set<string>();
  for (const topic of names.length > 0 ? new Set(names) : await ownTopics(admin)) {
    context.interruption.signal.throwIfAborted();
    const { folders, isTruncated } = await admin.topics.listDoubtfulObjects(topic);
    for (const folder of folders) {
      rows.push({ topic, ...folder });
      notes.add(
        folder.keepReason === ''
          ? REASONS[folder.reason]
          : `${topic} cannot be cleaned up: ${folder.keepReason}`,
      );
    }
    if (isTruncated) notes.add(`${topic} has more doubtful partitions than are shown.`);
  }
  await writeWithBackpressure(context.io.stdout, renderList(context.output ?? 'table', rows, columns));
  for (const note of rows.length === 0 ? ['There are no doubtful objects.'] : notes)
    context.io.stderr.write(`${note}\n`);
  return rows;
}

/**
 * Returns the topic names in this cluster's folder in the object store. Before the first upload, the folder
 * does not exist, and the list is empty.
 */
async function ownTopics(admin: Admin): Promise<readonly string[]> {
  const { clusterId } = await admin.cluster.describe();
  try {
    return (await admin.topics.listStored(clusterId)).topics;
  } catch (error) {
    if (error instanceof TidemarkError && ['RESOURCE_NOT_FOUND', 'INVALID_REQUEST'].includes(error.error))
      return [];
    throw error;
  }
}
