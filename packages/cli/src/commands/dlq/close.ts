// Implements `resend` and `discard` of `tidemark dlq` and `tidemark queue`. A queue gets copies of its dead jobs, and a share group the original records.
import type { Admin, DeadLetterAction, DeadLetterReference } from '@tidemark/client/admin';
import { findDeadPredecessors } from '@tidemark/client/internal';
import { deadLetterTopicName } from '@tidemark/core';
import {
  formatRecordAddress,
  redeliverRecords,
  requireDeadLetterTopic,
  requireQueue,
} from '@tidemark/operations';
import { withOperations } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes, usageFailure } from '../../exit.ts';
import { renderDocument } from '../../output/report.ts';
import { isRecordAddress, parseRecordAddress } from '../../partition-selection.ts';
import { confirm } from '../confirmation.ts';

interface CloseOptions {
  readonly all?: boolean;
  /** Only for queues. */
  readonly id?: readonly string[];
  /** Only for share groups. */
  readonly force?: boolean;
}

type Kind = 'group' | 'queue';

const NOUNS = { group: 'dead letter', queue: 'dead job' } as const;

const command =
  (kind: Kind, verb: 'discard' | 'resend') =>
  async (
    context: CommandContext,
    [name = '', ...named]: readonly string[],
    options: CloseOptions,
  ): Promise<undefined> => {
    const { all = false, force = false } = options;
    const isId = (argument: string): boolean => kind === 'queue' && !isRecordAddress(argument);
    const ids = [...(options.id ?? []), ...named.filter(isId)];
    const noun = NOUNS[kind];
    const list = kind === 'queue' ? `tidemark queue jobs ${name} --state dead` : `tidemark dlq list ${name}`;
    const hint = `list the ${noun}s with \`${list}\``;
    if (all === named.length + ids.length > 0)
      throw usageFailure(`give either ${kind === 'queue' ? 'jobs' : 'records'} or --all`, hint);
    const records = [...new Set(named)].flatMap((each) => (isId(each) ? [] : parseRecordAddress(each, hint)));
    if (all && verb === 'discard') await confirm(context, `Discard all ${noun}s of ${name}?`);

    const { count, notOpen } = await withOperations(context, async (operation) => {
      const { admin } = operation;
      if (kind === 'queue') await requireQueue(admin, name);
      else if (all) await requireDeadLetterTopic(admin, name);
      const { found, missingIds } = await findDeadJobs(admin, name, ids, verb);
      const resend: DeadLetterAction =
        kind === 'queue' ? { mode: 'copy', topic: name } : { mode: 'redeliver' };
      const action = verb === 'resend' ? resend : ({ mode: 'discard' } as const);
      const known = kind === 'queue' ? { deadLetterTopic: deadLetterTopicName(name) } : {};
      const closed = await admin.groups.closeDeadLetters(
        name,
        action,
        all ? 'all' : [...records, ...found],
        known,
      );
      if (!force)
        return { count: closed.count, notOpen: [...closed.notOpen.map(formatRecordAddress), ...missingIds] };
      await redeliverRecords(operation, name, closed.notOpen);
      return { count: closed.count + closed.notOpen.length, notOpen: [] };
    });

    const done = verb === 'resend' ? 'resent' : 'discarded';
    const text = `${done} ${count} ${force ? 'record' : noun}${count === 1 ? '' : 's'} of ${name}\n`;
    const document = { [kind]: name, [done]: count };
    await writeWithBackpressure(
      context.io.stdout,
      renderDocument(context.output ?? 'table', document, () => [text]),
    );
    if (notOpen.length === 0) return undefined;
    throw new CommandFailure(
      `not a ${noun} of ${name}, or already resent or discarded: ${notOpen.join(', ')}`,
      {
        exitCode: exitCodes.notFound,
        hint:
          kind === 'group' && verb === 'resend'
            ? `${hint}, or use --force to resend even accepted records`
            : hint,
      },
    );
  };

export const resendDeadLetters = command('group', 'resend');
export const discardDeadLetters = command('group', 'discard');
export const resendDeadJobs = command('queue', 'resend');
export const discardDeadJobs = command('queue', 'discard');

async function findDeadJobs(admin: Admin, queue: string, ids: readonly string[], verb: 'discard' | 'resend') {
  const found: DeadLetterReference[] = [];
  const missingIds: string[] = [];
  for (const id of new Set(ids)) {
    const job = await admin.queues.findJob(queue, id);
    if (job?.state === 'dead') {
      found.push(job.record);
      continue;
    }
    const earlier =
      job !== undefined && verb === 'discard' ? await findDeadPredecessors(admin, queue, job) : [];
    if (earlier.length > 0) found.push(...earlier.map(({ record }) => record));
    else if (job?.revision) missingIds.push(`${id} (its revision ${job.revision} is ${job.state})`);
    else missingIds.push(id);
  }
  return { found, missingIds };
}
