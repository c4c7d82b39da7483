// Bindings in tables.
import { bindingsIn, formatBinding, type BindingSet } from '@tidemark/operations';
import { renderTable, type Column } from '../../output/report.ts';

function bindingsText(set: BindingSet): string {
  return bindingsIn(set).map(formatBinding).join(', ') || 'none: gets no new records';
}

export const bindingColumns: readonly Column<BindingSet>[] = [
  { header: 'topic', cell: ({ topic }) => topic },
  { header: 'bindings', cell: bindingsText },
];

/** A section of `group describe` and `queue describe`. Empty without bindings. */
export const bindingSection = (sets: readonly BindingSet[] | undefined, wide: boolean): string =>
  sets === undefined || sets.length === 0 ? '' : renderTable(sets, bindingColumns, { wide });
