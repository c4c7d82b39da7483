// One object for each name, for as long as something else refers to it or it is among the latest ones. So an application can use ever new
// names, and one that creates a new `Queue` or `Topic` for each call does not repeat their setup.

const MAX_RECENT = 1_000;

export class NamedObjects<T extends object> {
  readonly #all = new Map<string, WeakRef<T>>();
  /** The least recently used first. */
  readonly #recent = new Set<T>();
  readonly #collected = new FinalizationRegistry<string>((name) => {
    if (this.find(name) === undefined) this.#all.delete(name);
  });

  find(name: string): T | undefined {
    return this.#all.get(name)?.deref();
  }

  use(name: string, create: () => T): T {
    let object = this.find(name);
    if (object === undefined) {
      object = create();
      this.#all.set(name, new WeakRef(object));
      this.#collected.register(object, name);
    }
    this.#recent.delete(object);
    this.#recent.add(object);
    if (this.#recent.size > MAX_RECENT) this.#recent.delete(this.#recent.values().next().value!);
    return object;
  }
}
