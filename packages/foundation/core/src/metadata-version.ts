// The feature `metadata.version` (KIP-778). Its level decides which formats the nodes of a cluster may use.

export const METADATA_VERSION = 'metadata.version';

/** The highest level that this version supports. It supports all lower ones, from 1. */
export const METADATA_VERSION_LEVEL = 2;
