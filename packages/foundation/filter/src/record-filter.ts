// Filters that select records by their headers.

import type { SearchTerm } from '@tidemark/record';
import { RecordFields, type FilterableRecord } from './record-fields.ts';
import { SelectorParser } from './selector-parser.ts';
import { parseTagList } from './tag-list.ts';
import { TRUE, type Predicate } from './three-valued-logic.ts';
import { TokenReader, type FilterSyntaxError } from './token-reader.ts';

export class RecordFilter {
  readonly #fields: RecordFields;
  readonly #test: Predicate;

  /** @internal Use `parseSelector` or `parseTags`. */
  constructor(fields: RecordFields, test: Predicate) {
    this.#fields = fields;
    this.#test = test;
  }

  /**
   * Every matching record has all of these terms. Empty if nothing is known, for example for OR, NOT and
   * numbers. A record with the terms need not match: of a repeated header, only the last value counts.
   */
  get terms(): readonly SearchTerm[] {
    return this.#test.terms ?? [];
  }

  /**
   * Whether the filter is true for the record. Records for which it is unknown do not match. Never throws.
   */
  matches(record: FilterableRecord): boolean {
    this.#fields.load(record);
    const truth = this.#test();
    this.#fields.clear();
    return truth === TRUE;
  }
}

export type ParsedFilter =
  /** The text is valid. `filter` is undefined if all records match. */
  | { readonly ok: true; readonly filter: RecordFilter | undefined }
  /** `position` is the number of the character, from 1. `message` includes it. */
  | { readonly ok: false; readonly position: number; readonly message: string };

/** Parses a selector, such as `region = 'EU' AND amount > 100`. The README describes the language. */
export function parseSelector(text: string): ParsedFilter {
  const tokens = new TokenReader(text);
  if (tokens.problem === undefined && tokens.token.kind === 'end') return { ok: true, filter: undefined };
  const fields = new RecordFields();
  const test = new SelectorParser(tokens, fields).parse();
  return tokens.problem === undefined ? accepted(fields, test) : invalid(tokens.problem);
}

/** Parses a list of tags, such as `created || paid`. The tag of a record is its header `TAGS`. */
export function parseTags(text: string): ParsedFilter {
  const fields = new RecordFields();
  const test = parseTagList(text, fields);
  if (test === undefined) return { ok: true, filter: undefined };
  return typeof test === 'function' ? accepted(fields, test) : invalid(test);
}

function accepted(fields: RecordFields, test: Predicate): ParsedFilter {
  return { ok: true, filter: new RecordFilter(fields, test) };
}

function invalid({ at, reason }: FilterSyntaxError): ParsedFilter {
  const position = at + 1;
  return { ok: false, position, message: `Invalid filter at character ${position}: ${reason}.` };
}
