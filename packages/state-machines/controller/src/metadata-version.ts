// Levels of `metadata.version` (KIP-778). A format may be written to disk or sent to another node only after
// the cluster has been raised to its level. Until then, nodes of the previous version work next to upgraded
// ones, and an upgrade can be rolled back.

import { FIRST_METADATA_VERSION_LEVEL, METADATA_VERSION } from '@tidemark/core';

/**
 * The level from which each format may be used; see `MetadataImage.allows`. A format is anything that an
 * earlier version would reject or misread: a record, a command, a field, a message between nodes or a file.
 * The formats of a released level never change.
 */
export const formatLevels = {
  /** Everything that the first release reads. */
  initial: FIRST_METADATA_VERSION_LEVEL,
  /** The settings of brokers, and the kinds of impairments that make them unfit. */
  brokerFitness: 5,
  /** The journal in a log directory, and the report that it was lost. */
  journal: 5,
  /** A produced record that has both a job ID and a record ID. */
  jobWithRecordId: 5,
} as const;

export type VersionedFormat = keyof typeof formatLevels;

/** Names the formats of a record type or command that was added or extended after the first release. */
export interface VersionedSchema<OptionalField extends PropertyKey = string> {
  /** The format that introduced the type. */
  readonly format?: VersionedFormat;
  /** The format that introduced each later optional field. */
  readonly fieldFormats?: { readonly [N in OptionalField]?: VersionedFormat };
}

/**
 * The first format that `value`, a record or command of this schema, uses although `level` does not allow it.
 */
export function findUnsupportedFormat(
  level: number,
  { format, fieldFormats }: VersionedSchema,
  value: object,
): VersionedFormat | undefined {
  if (format !== undefined && formatLevels[format] > level) return format;
  for (const name in fieldFormats) {
    const each = fieldFormats[name]!;
    if ((value as Record<string, unknown>)[name] !== undefined && formatLevels[each] > level) return each;
  }
  return undefined;
}

/**
 * The message for a request that needs `format` while the cluster is at `level`. `what` is the subject of the
 * sentence.
 */
export function metadataVersionTooLowMessage(what: string, format: VersionedFormat, level: number): string {
  return `${what} needs ${METADATA_VERSION} ${formatLevels[format]}, but the cluster is at level ${level}. Upgrade all nodes, then run: tidemark cluster upgrade`;
}
