// Reads and changes the backlog limit of a queue.
import type { Admin } from '@tidemark/client/admin';
import {
  BACKLOG_MAX_BYTES_CONFIG,
  BACKLOG_MAX_RECORDS_CONFIG,
  BACKLOG_OVERFLOW_CONFIG,
} from '@tidemark/config';

/** Null: no limit in this unit. */
export interface QueueLimit {
  readonly jobs: number | null;
  readonly bytes: number | null;
  readonly overflow: string;
}

const SETTINGS = [
  ['jobs', BACKLOG_MAX_RECORDS_CONFIG],
  ['bytes', BACKLOG_MAX_BYTES_CONFIG],
  ['overflow', BACKLOG_OVERFLOW_CONFIG],
] as const;

/** Null if the queue has no limit. */
export async function queueLimit(admin: Admin, name: string): Promise<QueueLimit | null> {
  const described = await admin.configs.describe({ type: 'group', name });
  const values = new Map(described.entries.map((entry) => [entry.name, entry.value]));
  const limitOf = (setting: string): number | null => {
    const value = Number(values.get(setting));
    return value > 0 && Number.isSafeInteger(value) ? value : null;
  };
  const [jobs, bytes] = [limitOf(BACKLOG_MAX_RECORDS_CONFIG), limitOf(BACKLOG_MAX_BYTES_CONFIG)];
  return jobs === null && bytes === null
    ? null
    : { jobs, bytes, overflow: values.get(BACKLOG_OVERFLOW_CONFIG) ?? 'reject' };
}

/** Keeps the parts of the limit that are not given. Null removes the limit. */
export async function alterQueueLimit(
  admin: Admin,
  name: string,
  limit: Partial<QueueLimit> | null,
): Promise<void> {
  const changed = SETTINGS.filter(([part]) => limit === null || limit[part] !== undefined);
  if (changed.length === 0) return;
  const changes = Object.fromEntries(
    changed.map(([part, setting]) => [setting, limit?.[part]?.toString() ?? null]),
  );
  await admin.configs.alter({ resource: { type: 'group', name }, changes });
}
