// Implements the commands that close dead letters. `queue resend` appends copies of dead jobs,
// `dlq redeliver` delivers the original records to one share group again, and `discard` of both gives them
// up.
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
  /** IDs of dead jobs from `--id`. Only the queue commands have this option. */
  readonly id?: readonly string[];
  /** `--force` also redelivers records without an open dead letter. Only `dlq redeliver` has this option. */
  readonly force?: boolean;
}

type Kind = 'group' | 'queue';
type Verb = 'discard' | 'redeliver' | 'resend';

const PAST_TENSE = { discard: 'discarded', redeliver: 'redelivered', resend: 'resent' } as const;
const NOUNS = { group: 'dead letter', queue: 'dead job' } as const;

const command =
  (kind: Kind, verb: Verb) =>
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
      const action: DeadLetterAction = verb === 'resend' ? { mode: 'copy', topic: name } : { mode: verb };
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

    const done = PAST_TENSE[verb];
    const text = `${done} ${count} ${force ? 'record' : noun}${count === 1 ? '' : 's'} of ${name}\n`;
    const document = { [kind]: name, [done]: count };
    await writeWithBackpressure(
      context.io.stdout,
      renderDocument(context.output ?? 'table', document, () => [text]),
    );
    if (notOpen.length === 0) return undefined;
    throw new CommandFailure(
      `not a ${noun} of ${name}, or already ${kind === 'queue' ? 'resent' : 'redelivered'} or discarded: ${notOpen.join(', ')}`,
      {
        exitCode: exitCodes.notFound,
        hint: verb === 'redeliver' ? `${hint}, or use --force to redeliver even accepted records` : hint,
      },
    );
  };

export const redeliverDeadLetters = command('group', 'redeliver');
export const discardDeadLetters = command('group', 'discard');
export const resendDeadJobs = command('queue', 'resend');
export const discardDeadJobs = command('queue', 'discard');

async function findDeadJobs(admin: Admin, queue: string, ids: readonly string[], verb: Verb) {
  const found: DeadLetterReference[] = [];
  const missingIds: string[] = [];
  for (const id of new Set(ids)) {
    const job = await admin.queues.findJob(queue, id);
    if (job?.state === 'dead') {
      found.push(job.record);
      continue;
    }
    const earlier =
      job !== undefined && verb === 'discard' ? await findDeadPredecessors(admin.queues, queue, job) : [];
    if (earlier.length > 0) found.push(...earlier.map(({ record }) => record));
    else if (job?.revision) missingIds.push(`${id} (its revision ${job.revision} is ${job.state})`);
    else missingIds.push(id);
  }
  return { found, missingIds };
}
