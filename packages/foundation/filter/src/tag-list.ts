// Lists of tags as in RocketMQ: `created || paid`. An empty list and `*` select all records. What RocketMQ
// accepts but never matches, such as `created | paid`, is rejected.

import { compileIn } from './comparison.ts';
import type { RecordFields } from './record-fields.ts';
import { textView } from './text-view.ts';
import type { Predicate } from './three-valued-logic.ts';
import { filterLimits, type FilterSyntaxError } from './token-reader.ts';
import { excerpt } from './tokens.ts';

/** The header with the tag of a record, which is the name of RocketMQ's property. */
const TAG_HEADER = 'TAGS';

const SEPARATOR = '||';

/** Compiles a list of tags to a predicate. Returns undefined if the list selects all records. */
export function parseTagList(text: string, fields: RecordFields): Predicate | FilterSyntaxError | undefined {
  if (text.length > filterLimits.characters) {
    const reason = `The list has ${text.length} characters. The limit is ${filterLimits.characters}`;
    return { at: filterLimits.characters, reason };
  }
  const trimmed = text.trim();
  if (trimmed === '' || trimmed === '*') return undefined;
  const tags: string[] = [];
  let at = 0;
  for (const part of text.split(SEPARATOR, filterLimits.terms + 1)) {
    const tag = part.trim();
    const reason = tags.length === filterLimits.terms ? TOO_MANY : problemOf(tag);
    if (reason !== undefined) return { at: at + part.indexOf(tag), reason };
    tags.push(tag);
    at += part.length + SEPARATOR.length;
  }
  const members = tags.map((tag) => ({ kind: 'text', text: textView(tag) }) as const);
  const test = compileIn({ kind: 'header', text: fields.header(TAG_HEADER) }, members);
  return typeof test === 'string' ? { at: 0, reason: test } : test;
}

const TOO_MANY = `The list has more than ${filterLimits.terms} tags`;

function problemOf(tag: string): string | undefined {
  if (tag === '') return 'A tag is missing. Write tags with || between them, such as created || paid';
  if (tag === '*') return '* selects all records and cannot be combined with tags';
  const wrong = /[\s|,'"]/.exec(tag)?.[0];
  if (wrong === undefined) return undefined;
  const shown = excerpt(tag);
  return `The tag ${shown} contains ${wrong.trim() === '' ? 'a space' : wrong}. Separate tags with ||. For a tag with this character, use the selector ${TAG_HEADER} = '...'`;
}
