// Patterns of LIKE: `%` stands for any text and `_` for one character. Matching simulates a finite automaton
// whose states are the bits of a few words. It reads every byte of the text once and never goes back, so its
// time is linear for every pattern.

import { encodeUtf8 } from '@tidemark/core';
import type { TextView } from './text-view.ts';

/** The limit for `patternBytes`. */
export const MAX_PATTERN_BYTES = 255;

const ANY_CHARACTER = 256;
const ANY_TEXT = 257;
/** A byte, ANY_CHARACTER or ANY_TEXT. */
type Element = number;

const isContinuation = (byte: number) => (byte & 0xc0) === 0x80;

/**
 * State n means that the first n elements, not counting ANY_TEXT, have matched. Bit n of the words is set if
 * the automaton is in state n.
 */
export class LikePattern {
  readonly #words: number;
  readonly #last: number;
  /** For each byte, the states that the automaton can enter with it. */
  readonly #enters: Int32Array;
  /** The states followed by ANY_TEXT, which every byte leaves as they are. */
  readonly #stays: Int32Array;
  /** The states after ANY_CHARACTER. They are left as they are by the further bytes of the character. */
  readonly #inCharacter: Int32Array;
  readonly #states: Int32Array;

  constructor(elements: readonly Element[]) {
    this.#last = patternBytes(elements);
    this.#words = (this.#last >>> 5) + 1;
    this.#enters = new Int32Array(256 * this.#words);
    this.#stays = new Int32Array(this.#words);
    this.#inCharacter = new Int32Array(this.#words);
    this.#states = new Int32Array(this.#words);
    let state = 0;
    for (const element of elements) {
      if (element !== ANY_TEXT) state++;
      const word = state >>> 5;
      const bit = 1 << (state & 31);
      if (element === ANY_TEXT) this.#stays[word]! |= bit;
      else if (element === ANY_CHARACTER) {
        this.#inCharacter[word]! |= bit;
        for (let byte = 0; byte < 256; byte++) {
          if (!isContinuation(byte)) this.#enters[byte * this.#words + word]! |= bit;
        }
      } else this.#enters[element * this.#words + word]! |= bit;
    }
  }

  /** `text` must have a value. */
  matches({ bytes, at, length }: TextView): boolean {
    this.#states.fill(0);
    this.#states[0] = 1;
    for (let next = at; next < at + length; next++) {
      if (!this.#step(bytes[next]!)) return false;
    }
    return (this.#states[this.#last >>> 5]! & (1 << (this.#last & 31))) !== 0;
  }

  /** Returns false if no state is left. */
  #step(byte: number): boolean {
    const states = this.#states;
    let carry = 0;
    let any = 0;
    for (let word = 0; word < this.#words; word++) {
      const before = states[word]!;
      const stays = this.#stays[word]! | (isContinuation(byte) ? this.#inCharacter[word]! : 0);
      const after = (((before << 1) | carry) & this.#enters[byte * this.#words + word]!) | (before & stays);
      carry = before >>> 31;
      states[word] = after;
      any |= after;
    }
    return any !== 0;
  }
}

/** The number of bytes and `_` in a pattern, which decides how much memory and time it needs. */
export function patternBytes(elements: readonly Element[]): number {
  return elements.filter((element) => element !== ANY_TEXT).length;
}

/** Returns what is wrong with the pattern if `escape` is not followed by `%`, `_` or itself. */
export function parseLikePattern(text: string, escape?: string): readonly Element[] | string {
  const elements: Element[] = [];
  let isEscaped = false;
  for (const character of text) {
    const isWildcard = character === '%' || character === '_';
    if (isEscaped && !isWildcard && character !== escape) break;
    if (!isEscaped && character === escape) {
      isEscaped = true;
      continue;
    }
    if (isEscaped || !isWildcard) elements.push(...encodeUtf8(character));
    else elements.push(character === '%' ? ANY_TEXT : ANY_CHARACTER);
    isEscaped = false;
  }
  if (!isEscaped) return elements;
  return `The escape character ${escape!} must be followed by %, _ or ${escape!}`;
}

/** The operators of RocketMQ for text without wildcards. */
export const substringOperators: Readonly<Record<string, (text: string) => readonly Element[]>> = {
  CONTAINS: (text) => [ANY_TEXT, ...encodeUtf8(text), ANY_TEXT],
  STARTSWITH: (text) => [...encodeUtf8(text), ANY_TEXT],
  ENDSWITH: (text) => [ANY_TEXT, ...encodeUtf8(text)],
};
