// Formats the path of a record as text. Pure functions.
import type {
  ConsumerGroupProgress,
  GroupProgress,
  RecordTrace,
  RecordTransaction,
  RecordView,
  ShareGroupProgress,
} from '@tidemark/operations';
import { isoTime } from '../../format/output-format.ts';
import { renderFields, renderTable, type Column } from '../../output/report.ts';

export function traceSections(
  trace: RecordTrace,
  { key }: RecordView,
  terminalWidth: number | undefined,
): readonly string[] {
  const { topic, partition, offset, timestampMs, timestampType, leaderEpoch } = trace;
  const fields: (readonly [string, string | number])[] = [
    ['record', `${topic}:${partition}:${offset}`],
    ['key', key === null ? '-' : Buffer.from(key).toString()],
    [timestampType === 'CreateTime' ? 'created' : 'appended', isoTime(timestampMs)],
    ['producer', producerText(trace)],
    ['transaction', transactionText(trace.transaction)],
    ['leader epoch', leaderEpoch],
    ['replicas', replicaText(trace)],
  ];
  const groups =
    trace.groups.length === 0
      ? `No group reads ${topic}:${partition}.\n`
      : renderTable(trace.groups, groupColumns, { terminalWidth });
  return [renderFields(fields), groups];
}

function producerText({ producer }: RecordTrace): string {
  if (producer === undefined) return 'without an ID, because it is not idempotent';
  const { producerId, producerEpoch, sequence } = producer;
  return `ID ${producerId}, epoch ${producerEpoch}, sequence ${sequence}`;
}

function transactionText(transaction: RecordTransaction | undefined): string {
  if (transaction === undefined) return 'none';
  const { outcome, transactionalId } = transaction;
  const state = outcome === 'ended' ? 'ended, but an earlier transaction in the partition is open' : outcome;
  return transactionalId === undefined ? state : `${state} (${transactionalId})`;
}

function replicaText({ replicas, highWatermark }: RecordTrace): string {
  const named = (hasRecord: boolean): string => {
    const ids = replicas.filter((each) => each.hasRecord === hasRecord).map(({ brokerId }) => brokerId);
    return `${ids.length === 1 ? 'broker' : 'brokers'} ${ids.join(', ')}`;
  };
  const stored = replicas.some(({ hasRecord }) => hasRecord) ? `, on ${named(true)}` : '';
  const missing = replicas.some(({ hasRecord }) => !hasRecord) ? `, not yet on ${named(false)}` : '';
  return `committed${stored}${missing}; high watermark ${highWatermark}`;
}

const groupColumns: readonly Column<GroupProgress>[] = [
  { header: 'group', cell: ({ groupId }) => groupId },
  { header: 'type', cell: ({ type }) => type },
  { header: 'state', cell: ({ state }) => state },
  { header: 'member', cell: ({ member }) => (member === '' ? '-' : member) },
  {
    header: 'details',
    cell: (group) => (group.type === 'share' ? formatShareProgress(group) : consumerText(group)),
  },
];

const consumerText = ({ committedOffset }: ConsumerGroupProgress): string =>
  committedOffset < 0 ? 'no committed offset' : `committed offset ${committedOffset}`;

function formatShareProgress(group: ShareGroupProgress): string {
  const { state, deliveryCount, untilTimestampMs, deadLetter } = group;
  const until = isoTime(untilTimestampMs ?? -1);
  switch (state) {
    case 'available':
      return deliveryCount === 0 ? 'not delivered yet' : `delivered ${deliveryCount} times`;
    case 'acquired':
      return `delivery ${deliveryCount}, locked until ${until}`;
    case 'waiting':
      return `delivered ${deliveryCount} times, next delivery at ${until}`;
    case 'blocked':
      return 'waits for an earlier record with the same key';
    case 'acknowledged':
      return 'accepted, or passed over by the filter of the group';
    case 'archived':
    case 'passed': {
      if (deadLetter !== undefined) return `dead letter ${deadLetter.record}: ${deadLetter.reason}`;
      return state === 'archived'
        ? 'given up; no dead letter found'
        : 'finished, or written before the group began';
    }
    case 'unknown':
      return 'no member has read the partition yet';
  }
}
