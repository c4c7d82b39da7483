// Symbols for the values that a broker chooses freely: IDs of topics, members, producers, fetch sessions and
// directories. A response is normalized by replacing such a value with its symbol, and later requests name it
// by the symbol. Equal values get the same symbol, so the comparison still shows whether a broker returned
// the earlier ID or a new one.

/** The kind of ID in the fields with these names. */
const KINDS: Readonly<Record<string, string>> = {
  topicId: 'topicId',
  memberId: 'memberId',
  leader: 'memberId',
  producerId: 'producerId',
  sessionId: 'sessionId',
  replicaDirectoryId: 'directoryId',
};

/** Values that mean "none". The runner uses up producer ID 0 before the first sequence. */
const NONE: readonly unknown[] = ['', 0, -1];

export class Symbols {
  readonly #prefix: string;
  readonly #world: Symbols | undefined;
  readonly #values = new Map<string, unknown>();
  /** By kind and value. Values that a request has spelled out are their own symbols. */
  readonly #symbols = new Map<string, unknown>();
  readonly #counts = new Map<string, number>();

  /** `prefix` replaces `~`. The symbols of `world` are valid here, too. */
  constructor(prefix: string, world?: Symbols) {
    this.#prefix = prefix;
    this.#world = world;
  }

  /** The value to send for a field of a request. Throws if no response has defined its symbol. */
  resolve(name: string, value: unknown): unknown {
    if (typeof value === 'string' && value.startsWith('$')) return this.#valueOf(value);
    const sent = typeof value === 'string' ? value.replaceAll('~', this.#prefix) : value;
    const kind = KINDS[name];
    if (kind !== undefined) this.#symbols.set(`${kind} ${String(sent)}`, value);
    return sent;
  }

  #valueOf(symbol: string): unknown {
    const [, epoch, step] = /^(\$memberEpoch)([+-]1)$/.exec(symbol) ?? [];
    if (epoch !== undefined) return (this.#valueOf(epoch) as number) + Number(step);
    if (this.#values.has(symbol)) return this.#values.get(symbol);
    if (this.#world === undefined) throw new Error(`no response has defined ${symbol}`);
    return this.#world.#valueOf(symbol);
  }

  /**
   * The value to compare for a field of a response. A new topic ID is named after `topic`: `$id:orders`.
   * Others are numbered: `$memberId1`.
   */
  abstract(name: string, value: unknown, topic: unknown): unknown {
    // `$memberEpoch` is the latest epoch of a member. Epochs themselves are compared.
    if (name === 'memberEpoch' && (value as number) > 0) this.#values.set('$memberEpoch', value);
    const kind = KINDS[name];
    if (kind === undefined || NONE.includes(value)) return this.#withoutPrefix(value);
    const key = `${kind} ${String(value)}`;
    const known = this.#symbols.get(key) ?? (this.#world && this.#world.#symbols.get(key));
    if (known !== undefined) return known;
    const symbol =
      kind === 'topicId' && typeof topic === 'string'
        ? `$id:${this.#withoutPrefix(topic) as string}`
        : this.#next(kind);
    this.#symbols.set(key, symbol);
    this.#values.set(symbol, value);
    return symbol;
  }

  #next(kind: string): string {
    const count = (this.#counts.get(kind) ?? 0) + 1;
    this.#counts.set(kind, count);
    return `$${this.#world === undefined ? 'world.' : ''}${kind}${count}`;
  }

  #withoutPrefix(value: unknown): unknown {
    return typeof value === 'string' ? value.replaceAll(this.#prefix, '~') : value;
  }
}
