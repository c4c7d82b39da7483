// Implements `tidemark quorum ...`: shows and changes the controller quorum.
import { observerToAdd, quorumOverview } from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { exitCodes, usageFailure } from '../../exit.ts';
import { renderDocument, renderFields } from '../../output/report.ts';
import { hostPort } from './cluster-view.ts';
import { statusTimeoutMs } from './cluster.ts';
import { parseNewVoter, parseNodeId, parseVoterReference, quorumView } from './quorum-view.ts';

export async function quorumStatus(context: CommandContext): Promise<number | undefined> {
  const timeoutMs = statusTimeoutMs(context.cluster);
  const { quorum, stale } = await withAdmin(context.cluster, (admin) => quorumOverview(admin, timeoutMs));
  const document = stale === undefined ? quorum : { ...quorum, stale: stale.message };
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', document, (wide) => quorumView(quorum, wide)),
  );
  if (stale === undefined) return undefined;
  context.io.stderr.write(
    `no active controller responds (${stale.message}), so this is the view of node ${quorum.nodeId} and may be outdated\n`,
  );
  return exitCodes.unhealthy;
}

export async function addVoter(
  context: CommandContext,
  [text]: readonly string[],
  { node }: { readonly node?: number },
): Promise<undefined> {
  if ((text === undefined) === (node === undefined)) {
    throw usageFailure(
      text === undefined ? 'no voter is named' : 'a voter and --node exclude each other',
      'give NODE_ID:DIRECTORY_ID@HOST:PORT, or --node NODE_ID',
    );
  }
  const given = text === undefined ? undefined : parseNewVoter(text);
  const voter = await withAdmin(context.cluster, async (admin) => {
    const wanted = given ?? (await observerToAdd(admin, node!));
    await admin.cluster.addVoter(wanted);
    return wanted;
  });
  await show(context, { ...voter, status: 'added' }, [
    ['node', voter.nodeId],
    ['directory', voter.directoryId],
    ['endpoint', hostPort(voter)],
    ['status', 'added as a voter'],
  ]);
  return undefined;
}

export async function removeVoter(context: CommandContext, [text]: readonly string[]): Promise<undefined> {
  const voter = parseVoterReference(text!);
  await withAdmin(context.cluster, (admin) => admin.cluster.removeVoter(voter));
  const { nodeId, directoryId } = voter;
  await show(context, { nodeId, directoryId, status: 'removed' }, [
    ['node', nodeId],
    ...(directoryId === undefined ? [] : [['directory', directoryId] as const]),
    ['status', 'no longer a voter'],
  ]);
  return undefined;
}

export async function transferLeadership(
  context: CommandContext,
  [text]: readonly string[],
): Promise<undefined> {
  const to = text === undefined ? undefined : parseNodeId(text);
  const leaderId = await withAdmin(context.cluster, (admin) => admin.cluster.transferLeadership(to));
  await show(context, { leaderId }, [
    ['leader', leaderId < 0 ? 'being elected; see `tidemark quorum status`' : leaderId],
  ]);
  return undefined;
}

async function show(
  context: CommandContext,
  document: object,
  fields: readonly (readonly [name: string, value: string | number])[],
): Promise<void> {
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', document, () => [renderFields(fields)]),
  );
}
