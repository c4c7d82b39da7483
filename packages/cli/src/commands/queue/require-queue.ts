// Rejects a misspelled name of a queue, also in a cluster that creates topics on first use.
import type { Admin } from '@tidemark/client';
import { CommandFailure, exitCodes } from '../../exit.ts';

export async function requireQueue(admin: Admin, name: string): Promise<void> {
  const [described] = await admin.describeTopics([name], { skipTopicCreation: true });
  const { error } = described!;
  if (error === undefined) return;
  if (error.error !== 'UNKNOWN_TOPIC_OR_PARTITION') throw error;
  throw new CommandFailure(`queue ${name} does not exist`, {
    exitCode: exitCodes.notFound,
    hint: 'see what exists with `tidemark queue list`',
  });
}
