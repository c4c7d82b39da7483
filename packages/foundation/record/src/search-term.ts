// A property by which records can be found without reading all of them. `filter` derives terms from a
// selector, and `log` indexes them.

export interface SearchTerm {
  /** The name of a header. Undefined: the key of the record. */
  readonly header: Uint8Array | undefined;
  /** The value of the header, or the key. Never null: there are no terms for null values. */
  readonly value: Uint8Array;
}
