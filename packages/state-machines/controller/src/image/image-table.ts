// State that the image keeps as a map from a key to the latest value. A record type can define a table
// without changes to the image.

import { PersistentMap } from './persistent-map.ts';

/** Tables by name. Empty tables may be absent. */
export type ImageTables = Readonly<Record<string, PersistentMap<string, object>>>;

export class ImageTable<V extends object> {
  readonly #name: string;
  readonly #valueKey: (value: V) => string;

  /** `name` must be unique. Each value determines its key. */
  constructor(name: string, valueKey: (value: V) => string) {
    this.#name = name;
    this.#valueKey = valueKey;
  }

  of({ tables }: { readonly tables: ImageTables }): PersistentMap<string, V> {
    return (tables[this.#name] ?? PersistentMap.empty()) as PersistentMap<string, V>;
  }

  put(draft: { tables: ImageTables }, value: V): void {
    this.#replace(draft, this.of(draft).set(this.#valueKey(value), value));
  }

  delete(draft: { tables: ImageTables }, key: string): void {
    this.#replace(draft, this.of(draft).delete(key));
  }

  /**
   * Returns a pair for each entry that differs between the two images: `[newValue, newValue]` if the entry
   * was added or changed, and `[oldValue, undefined]` if it was deleted.
   */
  changes(
    now: { readonly tables: ImageTables },
    before: { readonly tables: ImageTables },
  ): readonly (readonly [V, V | undefined])[] {
    const changes = [...this.of(now).changedSince(this.of(before))];
    return changes.map(({ before: old, after }) => [(after ?? old)!, after]);
  }

  #replace(draft: { tables: ImageTables }, table: PersistentMap<string, V>): void {
    draft.tables = { ...draft.tables, [this.#name]: table };
  }
}
