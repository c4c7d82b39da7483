// The feature `metadata.version` (KIP-778). Its level decides which formats the nodes of a cluster may use.

export const METADATA_VERSION = 'metadata.version';

/**
 * The level of the first release. Data with a lower level was written by a development build, and is refused.
 */
export const FIRST_METADATA_VERSION_LEVEL: number = 4;

/** The highest level that this version supports. */
export const METADATA_VERSION_LEVEL: number = 5;
