// Settings that need a level of `metadata.version`. A node of an earlier version ignores what it does not know, so they would apply only on some brokers.

import {
  ACCESS_MODE_CONFIG,
  BACKLOG_MAX_BYTES_CONFIG,
  BACKLOG_MAX_RECORDS_CONFIG,
  BACKLOG_OVERFLOW_CONFIG,
  PAUSED_CONFIG,
  RATE_LIMIT_MAX_CONFIG,
  RATE_LIMIT_WINDOW_CONFIG,
  RETENTION_GROUPS_CONFIG,
  UNROUTABLE_POLICY_CONFIG,
  UNROUTABLE_TOPIC_CONFIG,
} from '@tidemark/config';
import { failure, type Failure } from '@tidemark/core';
import type { MetadataImage } from './image/metadata-image.ts';
import { metadataVersionTooLowMessage, type VersionedFormat } from './metadata-version.ts';

const formats: ReadonlyMap<string, VersionedFormat> = new Map([
  [ACCESS_MODE_CONFIG, 'accessModes'],
  [UNROUTABLE_POLICY_CONFIG, 'unroutableRecords'],
  [UNROUTABLE_TOPIC_CONFIG, 'unroutableRecords'],
  [BACKLOG_MAX_BYTES_CONFIG, 'backlogLimits'],
  [BACKLOG_MAX_RECORDS_CONFIG, 'backlogLimits'],
  [BACKLOG_OVERFLOW_CONFIG, 'backlogLimits'],
  [PAUSED_CONFIG, 'shareControls'],
  [RATE_LIMIT_MAX_CONFIG, 'shareControls'],
  [RATE_LIMIT_WINDOW_CONFIG, 'shareControls'],
  [RETENTION_GROUPS_CONFIG, 'shareControls'],
  ['share.deduplication.window.ms', 'jobIds'],
]);

/** Returns INVALID_CONFIG if the cluster does not allow the setting with this value yet. */
export function checkConfigMetadataVersion(
  image: MetadataImage,
  name: string,
  value: string,
): Failure | undefined {
  const isSingleAttempt = name === 'share.delivery.count.limit' && Number(value) === 1;
  const format = isSingleAttempt ? 'shareControls' : formats.get(name);
  if (format === undefined || image.allows(format)) return undefined;
  return failure(
    'INVALID_CONFIG',
    metadataVersionTooLowMessage(`${name}=${value}`, format, image.metadataVersion),
  );
}
