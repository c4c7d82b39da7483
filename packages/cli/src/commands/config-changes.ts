// The options --set and --unset of commands that change settings.
import type { ConfigItem } from '@tidemark/client/admin';
import { parseKeyValue } from '../command-context.ts';
import { usageFailure } from '../exit.ts';
import type { Column } from '../output/report.ts';

export interface ConfigChangeOptions {
  readonly set?: readonly string[];
  readonly unset?: readonly string[];
  readonly dryRun?: boolean;
}

/** Returns a map from setting name to new value. Settings from `--unset` get null, which resets them. */
export function configChanges(
  set: readonly string[],
  unset: readonly string[],
): Readonly<Record<string, string | null>> {
  if (set.length + unset.length === 0) {
    throw usageFailure('there is nothing to change', 'give --set name=value or --unset name');
  }
  const changes: Record<string, string | null> = Object.fromEntries(set.map(parseKeyValue));
  for (const config of unset) {
    if (config in changes) throw usageFailure(`${config} is both set and unset`);
    changes[config] = null;
  }
  return changes;
}

export const configColumns: readonly Column<ConfigItem>[] = [
  { header: 'config', cell: (row) => row.name },
  { header: 'value', cell: (row) => (row.sensitive ? '(hidden)' : row.value) },
  { header: 'source', cell: (row) => row.source },
  { header: 'type', cell: (row) => row.type, wide: true },
  { header: 'meaning', cell: (row) => row.documentation, wide: true },
];
