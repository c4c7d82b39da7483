// Implements `tidemark message trace`: shows the path of a record from its producer to the groups that read it.
import { exchangeOf, type ReplicaInfo } from '@tidemark/client';
import { answerTimeoutMs, missingNote, orNone } from '../../broker-answers.ts';
import { withAdmin } from '../../cluster-access.ts';
import { terminalSize, write, type CommandContext } from '../../command-context.ts';
import type { RecordView } from '../../format/output-format.ts';
import { renderDocument } from '../../output/report.ts';
import { parseRecordName, type RecordName } from '../../partition-selection.ts';
import { groupProgress } from './group-progress.ts';
import { noRecordAt, readRecord, type StoredRecord } from './one-record.ts';
import { traceSections, type RecordTrace } from './trace-view.ts';
import { transactionOf } from './transaction-outcome.ts';

export async function traceRecord(context: CommandContext, [id]: readonly string[]): Promise<undefined> {
  const name = parseRecordName(id!);
  const stored = await readRecord(context, name);
  if (stored === undefined) throw noRecordAt(name);
  const trace = await withAdmin(context.cluster, async (admin): Promise<RecordTrace> => {
    const timeoutMs = answerTimeoutMs(context.cluster);
    const [transaction, described, groups] = await Promise.all([
      transactionOf(context, admin, name, stored.batch),
      orNone(admin.describeReplicas([name.topic], { timeoutMs })),
      groupProgress(context, admin, name),
    ]);
    for (const each of described?.unreachable ?? []) {
      context.io.stderr.write(`${missingNote(context.cluster, each, 'replica')}\n`);
    }
    const replicas = described?.replicas.filter(({ partition }) => partition === name.partition) ?? [];
    return { ...originOf(name, stored), transaction, replicas: replicas.map(copyOf(name)), groups };
  });
  const { width } = terminalSize(context.io);
  const text = renderDocument(context.output ?? 'table', trace, () =>
    traceSections(trace, stored.record, width),
  );
  await write(context.io.stdout, text);
  return undefined;
}

function originOf({ topic, partition, offset }: RecordName, { record, batch, highWatermark }: StoredRecord) {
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
    exchange: exchangeIn(record),
  };
}

function exchangeIn({ headers }: RecordView): RecordTrace['exchange'] {
  const exchange = exchangeOf(headers);
  if (exchange?.kind !== 'request') return exchange;
  const { topic: replyTopic, expiresAtMs } = exchange.replyTo;
  return { kind: 'request', replyTopic, expiresAtMs };
}

const copyOf =
  ({ offset }: RecordName) =>
  ({ brokerId, inSync, logEndOffset }: ReplicaInfo): RecordTrace['replicas'][number] => ({
    brokerId,
    inSync,
    hasRecord: logEndOffset > offset,
  });
