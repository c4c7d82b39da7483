// Shows why a group or queue is behind, for `group explain` and `queue describe`.
import type { Admin } from '@tidemark/client/admin';
import {
  formatRecordAddress,
  inspectBacklog,
  RESPONSE_TIMEOUT_MS,
  type Backlog,
  type BacklogCause,
} from '@tidemark/operations';
import { TidemarkError, withNamespaceFlag } from '@tidemark/core';
import type { CommandContext } from '../../command-context.ts';
import { hangingIndent } from '../../output/wrap.ts';

type ExplainedCause = BacklogCause & { readonly command: string | undefined };

/**
 * Returns the reasons why the group is behind. They only supplement other output, so an error from the
 * cluster is printed as a warning.
 */
export async function fetchCauses(
  { io, cluster }: CommandContext,
  admin: Admin,
  groupId: string,
): Promise<readonly ExplainedCause[]> {
  const warn = ({ message }: TidemarkError) =>
    io.stderr.write(`causes of a backlog may be missing: ${message}\n`);
  try {
    const backlog = await inspectBacklog(
      { admin, brokerTimeoutMs: RESPONSE_TIMEOUT_MS },
      groupId,
      Date.now(),
    );
    if (backlog.gap !== undefined) warn(backlog.gap);
    return backlog.causes.map((cause) => {
      const command = commandFor(backlog, cause);
      return { ...cause, command: command && withNamespaceFlag(cluster.namespace, `tidemark ${command}`) };
    });
  } catch (error) {
    if (!(error instanceof TidemarkError)) throw error;
    if (error.error !== 'GROUP_ID_NOT_FOUND') warn(error);
    return [];
  }
}

function commandFor({ groupId, kind }: Backlog, { type, record, topic }: BacklogCause): string | undefined {
  const commands: Partial<Record<BacklogCause['type'], string | undefined>> = {
    'no-leader': 'cluster health',
    paused: kind === 'queue' ? `queue resume ${groupId}` : `group alter ${groupId} --unset share.paused`,
    'unread-topic': `group delete-offsets ${groupId} ${topic}`,
    'open-transaction': 'transaction list',
    'failing-key': record && `group skip ${groupId} ${formatRecordAddress(record)} --dead-letter`,
  };
  return commands[type];
}

export function causeSection(causes: readonly ExplainedCause[]): string {
  const lines = causes.map(
    ({ title, detail, command }) =>
      hangingIndent('  ', `${title}: ${detail}`) + (command === undefined ? '' : `    ${command}\n`),
  );
  // Keys and errors come from clients, and must not control the terminal.
  return lines.length === 0 ? '' : `Why it is behind:\n${lines.join('').replaceAll(/[^\P{Cc}\n]/gu, '?')}`;
}
