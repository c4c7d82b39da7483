// Implements `bind`, `unbind` and `bindings` of `tidemark group` and `tidemark queue`. A change without
// effect succeeds, so scripts can repeat it.
import type { Admin } from '@tidemark/client/admin';
import { bindingsIn, listBindings, requireQueue, type BindingSet } from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { renderDocument, renderList } from '../../output/report.ts';
import { bindingColumns } from './binding-view.ts';

interface BindingOptions {
  readonly pattern?: readonly string[];
  readonly key?: readonly string[];
  readonly selector?: readonly string[];
  readonly fanout?: boolean;
}

const changeCommand =
  (
    action: 'add' | 'remove',
    change: (admin: Admin, set: BindingSet, context: CommandContext) => Promise<boolean>,
  ) =>
  async (
    context: CommandContext,
    [group = '', topic = '']: readonly string[],
    { pattern: patterns = [], key: keys = [], selector: selectors = [], fanout = false }: BindingOptions,
  ): Promise<undefined> => {
    const set = { group, topic, patterns, keys, selectors, fanout };
    if (bindingsIn(set).length === 0) throw usageFailure('give --pattern, --key, --selector or --fanout');
    const isChanged = await withAdmin(context.cluster, (admin) => change(admin, set, context));
    const text = isChanged
      ? `${action === 'add' ? 'added' : 'removed'} bindings of ${group} to ${topic}\n`
      : `no change: ${group} ${action === 'add' ? 'already has' : 'has none of'} these bindings to ${topic}\n`;
    await writeWithBackpressure(
      context.io.stdout,
      renderDocument(context.output ?? 'table', { group, topic, isChanged }, () => [text]),
    );
  };

const bind = (admin: Admin, set: BindingSet): Promise<boolean> =>
  admin.groups.bind(set.group, set.topic, bindingsIn(set));

export const addGroupBindings = changeCommand('add', bind);

export const addQueueBindings = changeCommand('add', async (admin, set) => {
  await requireQueue(admin, set.group);
  return bind(admin, set);
});

export const removeBindings = changeCommand('remove', (admin, set) =>
  admin.groups.unbind(set.group, set.topic, bindingsIn(set)),
);

export async function showBindings(
  context: CommandContext,
  [groupId]: readonly string[],
  { topic }: { readonly topic?: string },
): Promise<undefined> {
  const filter = { ...(groupId !== undefined && { groupId }), ...(topic !== undefined && { topic }) };
  const sets = await withAdmin(context.cluster, (admin) => listBindings(admin, filter));
  await writeWithBackpressure(
    context.io.stdout,
    renderList(context.output ?? 'table', sets, [
      { header: 'group', cell: ({ group }) => group },
      ...bindingColumns,
    ]),
  );
}
