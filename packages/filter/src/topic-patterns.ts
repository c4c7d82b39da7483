// Patterns for routing keys: `*` stands for one word, and `#` for any number of words. All patterns form one automaton whose states are the bits of
// an integer. It reads each word of the key once, so its time is linear.

/** Empty words count, but the empty text has none. */
const wordsOf = (text: string): readonly string[] => (text === '' ? [] : text.split('.'));

export class TopicPatterns {
  readonly #initial: bigint = 0n;
  readonly #accepting: bigint = 0n;
  /** The states that any word can keep. */
  readonly #looping: bigint = 0n;
  /** The states that any word advances. */
  readonly #anyWord: bigint = 0n;
  readonly #byWord = new Map<string, bigint>();

  constructor(patterns: readonly string[]) {
    let state = 1n;
    for (const pattern of patterns) {
      this.#initial |= state;
      for (const word of wordsOf(pattern)) {
        if (word === '#') this.#looping |= state;
        else if (word === '*') this.#anyWord |= state;
        else this.#byWord.set(word, (this.#byWord.get(word) ?? 0n) | state);
        if (word !== '#') state <<= 1n;
      }
      this.#accepting |= state;
      state <<= 1n;
    }
  }

  matches(key: string): boolean {
    let states = this.#initial;
    for (const word of wordsOf(key)) {
      const advancing = states & (this.#anyWord | (this.#byWord.get(word) ?? 0n));
      states = (advancing << 1n) | (states & this.#looping);
    }
    return (states & this.#accepting) !== 0n;
  }
}
