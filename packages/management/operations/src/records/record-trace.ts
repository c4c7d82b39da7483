// Follows a record from its producer to its replicas and to the groups that read it.
import type { ReplicaInfo } from '@tidemark/client/admin';
import { undefinedOnError, type OperationContext } from '../operation-context.ts';
import type { RecordAddress } from '../partitions/partition-names.ts';
import { groupProgress, type GroupProgress, type TraceGap } from './group-progress.ts';
import { noRecordError, readRecord, type StoredRecord } from './read-record.ts';
import type { RecordView } from './record-view.ts';
import { transactionOf, type RecordTransaction } from './transaction-outcome.ts';

export interface RecordTrace extends RecordAddress {
  readonly timestampMs: number;
  readonly timestampType: 'CreateTime' | 'LogAppendTime';
  readonly highWatermark: number;
  /** Epoch of the leader that has appended the record. */
  readonly leaderEpoch: number;
  /** Undefined if the producer is not idempotent. */
  readonly producer:
    | { readonly producerId: number; readonly producerEpoch: number; readonly sequence: number }
    | undefined;
  readonly transaction: RecordTransaction | undefined;
  readonly replicas: readonly {
    readonly brokerId: number;
    readonly inSync: boolean;
    readonly hasRecord: boolean;
  }[];
  readonly groups: readonly GroupProgress[];
}

export async function readRecordTrace(
  context: OperationContext,
  name: RecordAddress,
  onGap: (gap: TraceGap) => void,
): Promise<{ readonly trace: RecordTrace; readonly record: RecordView }> {
  const { admin } = context;
  const stored = await readRecord(context, name);
  if (stored === undefined) throw noRecordError(name);

  const timeoutMs = context.brokerTimeoutMs;
  const [transaction, described, groups] = await Promise.all([
    transactionOf(context, name, stored.batch),
    undefinedOnError(admin.topics.describeReplicas([name.topic], { timeoutMs })),
    groupProgress(context, name, onGap),
  ]);
  for (const each of described?.unreachable ?? []) {
    onGap({ type: 'replica', broker: each });
  }
  const replicas = described?.replicas.filter(({ partition }) => partition === name.partition) ?? [];
  const trace = { ...originOf(name, stored), transaction, replicas: replicas.map(copyOf(name)), groups };
  return { trace, record: stored.record };
}

function originOf(
  { topic, partition, offset }: RecordAddress,
  { record, batch, highWatermark }: StoredRecord,
) {
  const { producerId, producerEpoch, baseSequence, baseOffset } = batch;
  // Sequence numbers continue at 0 after 2^31 - 1.
  const sequence = (baseSequence + offset - baseOffset) % 2 ** 31;
  return {
    topic,
    partition,
    offset,
    timestampMs: record.timestampMs,
    highWatermark,
    timestampType: batch.timestampType,
    leaderEpoch: batch.partitionLeaderEpoch,
    producer: producerId < 0 ? undefined : { producerId, producerEpoch, sequence },
  };
}

const copyOf =
  ({ offset }: RecordAddress) =>
  ({ brokerId, inSync, logEndOffset }: ReplicaInfo): RecordTrace['replicas'][number] => ({
    brokerId,
    inSync,
    hasRecord: logEndOffset > offset,
  });
