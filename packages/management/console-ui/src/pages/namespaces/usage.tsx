// How much of its limits a namespace uses.

import type { Output } from '../../api.ts';
import { formatBytes, formatCount } from '../../format.ts';

export type NamespaceRow = Output<'namespaces'>['rows'][number];

export function Usage({
  used,
  limit,
  format = formatCount,
}: {
  used: number | undefined;
  limit: number | undefined;
  format?: typeof formatCount;
}) {
  if (limit === undefined) return <>{format(used)}</>;
  const percent = Math.min(100, (100 * (used ?? 0)) / limit);
  return (
    <>
      {format(used)} <span class="usage-limit">of {format(limit)}</span>
      <svg
        class={`usage-bar ${percent === 100 ? 'bad' : percent >= 80 ? 'warning' : 'info'}`}
        aria-hidden="true"
      >
        <rect width={`${percent}%`} height="100%" />
      </svg>
    </>
  );
}

export const PartitionUsage = ({ partitionCount, limits }: NamespaceRow) => (
  <Usage used={partitionCount} limit={limits['maxPartitions']} />
);
export const StorageUsage = ({ storageBytes, limits }: NamespaceRow) => (
  <Usage used={storageBytes} limit={limits['maxStorageBytes']} format={formatBytes} />
);

export const isFull = ({ storageBytes, limits }: NamespaceRow): boolean =>
  storageBytes >= (limits['maxStorageBytes'] ?? Infinity);
