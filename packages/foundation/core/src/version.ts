// Written by tools/build/sync-layers.js from the root package.json.

/** The version that `tidemark --version` prints and that clients see. */
export const VERSION = '0.2.0';
