// Reads the tokens of a filter for its parser, enforces the limits and keeps the first error. After an error,
// the filter seems to end, so that the parser returns without further checks.

import { excerpt, readToken, type Token } from './tokens.ts';

export const filterLimits = {
  /** Maximum length of a filter in UTF-16 code units, as counted by `text.length`. */
  characters: 16_384,
  /** Maximum nesting depth of parentheses, NOTs and signs. */
  depth: 32,
  /** Maximum number of header references and literals, including the literals in lists. */
  terms: 1_000,
  /** Maximum number of distinct headers that a filter uses. */
  headers: 32,
  /**
   * Maximum number of pattern matches and comparisons of two headers. Their cost depends on the size of the
   * header values.
   */
  scans: 32,
} as const;

export interface FilterSyntaxError {
  /** The index of the character in the filter. */
  readonly at: number;
  /** Explanation of the error, as a sentence without its final period. */
  readonly reason: string;
}

export class TokenReader {
  readonly #source: string;
  #token: Token = { kind: 'end', at: 0, text: '' };
  #next = 0;
  #problem: FilterSyntaxError | undefined;
  #depth = 0;
  #terms = 0;
  #scans = 0;

  constructor(source: string) {
    this.#source = source;
    if (source.length > filterLimits.characters) {
      const limit = `The limit is ${filterLimits.characters} characters`;
      this.reject(`The filter has ${source.length} characters. ${limit}`, filterLimits.characters);
    } else this.advance();
  }

  get token(): Token {
    return this.#token;
  }

  get problem(): FilterSyntaxError | undefined {
    return this.#problem;
  }

  advance(): void {
    if (this.#problem !== undefined) return;
    const { token, next } = readToken(this.#source, this.#next);
    this.#next = next;
    if (token.kind === 'mistake') this.reject(token.reason, token.at);
    else this.#token = token;
  }

  isNext(kind: 'keyword' | 'symbol', text: string): boolean {
    return this.#token.kind === kind && this.#token.text === text;
  }

  /** Skips the token if it is the expected one. */
  takes(kind: 'keyword' | 'symbol', text: string): boolean {
    const isNext = this.isNext(kind, text);
    if (isNext) this.advance();
    return isNext;
  }

  /** Only the first error counts, because the others follow from it. */
  reject(reason: string, at = this.#token.at): void {
    this.#problem ??= { at, reason };
    this.#token = { kind: 'end', at: this.#source.length, text: '' };
  }

  rejectToken(expected: string): void {
    const { kind, text } = this.#token;
    const found = kind === 'end' ? 'the filter ends' : `found ${excerpt(text)}`;
    this.reject(`Expected ${expected}, but ${found}`);
  }

  /** Calls `parse` for a nested part, unless it is too deep. */
  nested<T>(parse: () => T, otherwise: T): T {
    if (this.#depth === filterLimits.depth) {
      this.reject(`More than ${filterLimits.depth} parentheses, NOTs and signs are nested`);
      return otherwise;
    }
    this.#depth++;
    const result = parse();
    this.#depth--;
    return result;
  }

  countTerm(): void {
    if (++this.#terms > filterLimits.terms) {
      this.reject(`The filter has more than ${filterLimits.terms} headers and values`);
    }
  }

  countScan(): void {
    if (++this.#scans > filterLimits.scans) {
      this.reject(
        `The filter has more than ${filterLimits.scans} patterns and comparisons of two headers, which are slow`,
      );
    }
  }
}
