// A cache with one object per name. An object stays while it is referenced elsewhere or is among the most
// recently used. So memory stays bounded if an application keeps using new names, and creating a new `Queue`
// or `Topic` for each call does not repeat the setup.

const MAX_RECENT = 1_000;

export class NamedObjects<T extends object> {
  readonly #all = new Map<string, WeakRef<T>>();
  /**
   * Strong references that keep recently used objects from being garbage collected, least recently used
   * first.
   */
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
