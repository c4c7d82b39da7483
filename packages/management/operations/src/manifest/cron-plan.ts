// Plans the cron entries of a manifest. An unchanged entry is not written, so it keeps its owner.
import { isDeepStrictEqual } from 'node:util';
import { formatCronTarget, type CronEntry } from './cron-entry.ts';
import type { ManifestChange } from './manifest-change.ts';

const formatTiming = ({ cron, timeZone }: CronEntry): string => `"${cron}" ${timeZone}`;

export function cronChanges(
  current: readonly CronEntry[],
  wanted: readonly CronEntry[],
  prune: boolean,
): ManifestChange[] {
  const existing = new Map(current.map((entry) => [formatCronTarget(entry), entry]));
  const listed = new Set(wanted.map(formatCronTarget));
  const removed = prune ? current.filter((entry) => !listed.has(formatCronTarget(entry))) : [];
  return [
    ...wanted.flatMap((entry) => {
      const before = existing.get(formatCronTarget(entry));
      if (before === undefined) return [change('add', entry, formatTiming(entry))];
      const found = differences(before, entry);
      return found.length === 0 ? [] : [change('change', entry, found.join(', '))];
    }),
    ...removed.map((entry) => change('remove', entry, formatTiming(entry))),
  ];
}

const change = (kind: ManifestChange['kind'], entry: CronEntry, detail: string): ManifestChange => ({
  kind,
  text: `cron ${formatCronTarget(entry)}: ${detail}`,
  action: { type: kind === 'remove' ? 'removeCron' : 'putCron', entry },
});

/** Plans end up in the logs of deployments, so they do not show the content. */
function differences(before: CronEntry, after: CronEntry): readonly string[] {
  const [from, to] = [formatTiming(before), formatTiming(after)];
  const fields = (['key', 'value', 'headers'] as const).filter(
    (field) => !isDeepStrictEqual(before[field], after[field]),
  );
  return [...(from === to ? [] : [`${from} -> ${to}`]), ...fields.map((field) => `new ${field}`)];
}
