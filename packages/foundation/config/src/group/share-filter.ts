// Settings of a share group for a filter on the broker. Kafka has none. `filter` of this workspace parses the
// filters.

import { string } from '../descriptor.ts';
import type { ConfigProblem } from '../problem.ts';

export const SELECTOR_SETTING = 'share.filter.selector';
export const TAGS_SETTING = 'share.filter.tags';

const extra = { own: true, dynamic: true, scope: 'group' } as const;

export const shareFilterSpecs = {
  [SELECTOR_SETTING]: string('', {
    ...extra,
    doc: "A condition on the headers of records, such as `region = 'EU' AND amount > 100`, with the grammar of JMS selectors. The group gets only records that match. It finishes the others without delivery. A changed filter applies to all records that no member holds at that time. It also applies to consumer groups, which Kafka's consumers then cannot join. By default, all records match.",
  }),
  [TAGS_SETTING]: string('', {
    ...extra,
    doc: 'The tags of the records that the group gets, such as `created || paid`. The tag of a record is its header `TAGS`, as in RocketMQ. This setting cannot be combined with share.filter.selector.',
  }),
};

/** Any `Config` whose table includes `shareFilterSpecs`. */
export interface ShareFilterConfig {
  getString(name: keyof typeof shareFilterSpecs): string;
  problem(name: keyof typeof shareFilterSpecs, cause: string, remedy: string): ConfigProblem;
}

export function checkShareFilter(config: ShareFilterConfig): readonly ConfigProblem[] {
  const names = [SELECTOR_SETTING, TAGS_SETTING] as const;
  if (names.some((name) => config.getString(name) === '')) return [];
  // Both are reported, because the request may have changed either of them.
  return names.map((name) =>
    config.problem(
      name,
      `cannot be combined with ${names.find((other) => other !== name)}`,
      'Remove one of them.',
    ),
  );
}
