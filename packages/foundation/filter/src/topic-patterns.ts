// Patterns for routing keys: `*` stands for one word, and `#` for any number of words. All patterns form one
// automaton whose states are the bits of an array (the shift-and algorithm). It reads each word of the key
// once, so its time is linear.

/** Splits a key or pattern at its dots. Empty words count, but the empty string has no words. */
const wordsOf = (text: string): readonly string[] => (text === '' ? [] : text.split('.'));

function setBit(bits: Int32Array, at: number): void {
  bits[at >> 5]! |= 1 << (at & 31);
}

/** Up to 32 states, as one element of a bit array. */
interface StateMask {
  readonly at: number;
  bits: number;
}

const NO_STATES: readonly StateMask[] = [];

/** A map from patterns to values. */
export class TopicPatterns<T> {
  readonly #initial: Int32Array;
  readonly #accepting: Int32Array;
  /** The states with a `#`, which stay active whatever the next word is. */
  readonly #looping: Int32Array;
  /** The states before a `*`, which advance on any word. */
  readonly #anyWord: Int32Array;
  /**
   * Map from a literal word to the states that advance on it. The sets are sparse, because most words occur
   * in few patterns.
   */
  readonly #byWord = new Map<string, StateMask[]>();
  /** Map from the accepting state of each pattern to the pattern's value. */
  readonly #values = new Map<number, T>();
  /** Two reused bit arrays that take turns holding the active states before and after a word. */
  readonly #buffers: readonly Int32Array[];

  constructor(patterns: ReadonlyMap<string, T>) {
    const maxStates = [...patterns.keys()].reduce((sum, pattern) => sum + wordsOf(pattern).length + 1, 0);
    const newBits = (): Int32Array => new Int32Array(Math.ceil(maxStates / 32));
    this.#initial = newBits();
    this.#accepting = newBits();
    this.#looping = newBits();
    this.#anyWord = newBits();
    this.#buffers = [newBits(), newBits()];
    let state = 0;
    for (const [pattern, value] of patterns) {
      setBit(this.#initial, state);
      for (const word of wordsOf(pattern)) {
        if (word === '#') setBit(this.#looping, state);
        else if (word === '*') setBit(this.#anyWord, state++);
        else this.#addWord(word, state++);
      }
      setBit(this.#accepting, state);
      this.#values.set(state++, value);
    }
  }

  /** The values of the patterns that match the key. */
  matching(key: string): T[] {
    const values: T[] = [];
    if (this.#values.size === 0) return values;
    const states = wordsOf(key).reduce(
      (before, word, at) => this.#advance(before, word, this.#buffers[at % 2]!),
      this.#initial,
    );
    for (let at = 0; at < states.length; at++) {
      for (let bits = states[at]! & this.#accepting[at]!; bits !== 0; bits &= bits - 1)
        values.push(this.#values.get(32 * at + 31 - Math.clz32(bits & -bits))!);
    }
    return values;
  }

  #addWord(word: string, state: number): void {
    const masks = this.#byWord.get(word) ?? [];
    if (masks.at(-1)?.at !== state >> 5) masks.push({ at: state >> 5, bits: 0 });
    masks.at(-1)!.bits |= 1 << (state & 31);
    this.#byWord.set(word, masks);
  }

  #advance(before: Int32Array, word: string, after: Int32Array): Int32Array {
    for (let at = 0, carry = 0; at < before.length; at++) {
      const advancing = before[at]! & this.#anyWord[at]!;
      after[at] = (advancing << 1) | carry | (before[at]! & this.#looping[at]!);
      carry = advancing >>> 31;
    }
    for (const { at, bits } of this.#byWord.get(word) ?? NO_STATES) {
      const advancing = before[at]! & bits;
      after[at]! |= advancing << 1;
      if (advancing >>> 31 === 1) after[at + 1]! |= 1;
    }
    return after;
  }
}
