// Writes a single record, which may be the copy of another one.
import { Producer, type Receipt } from '@tidemark/client';
import { DEAD_LETTER_HEADER_PREFIX } from '@tidemark/record';
import type { OperationContext } from '../operation-context.ts';
import { invalidInputError, OperationError } from '../operation-error.ts';
import { requirePartitions } from './record-range.ts';
import type { HeaderView, RecordView } from './record-view.ts';

const PRODUCER_CONFIG = {
  'linger.ms': 0,
  'max.block.ms': 5_000,
  'request.timeout.ms': 5_000,
  'delivery.timeout.ms': 10_000,
  'max.request.size': 2 * 1024 * 1024,
};

/** Applications that use Spring for Apache Kafka send their reply to the topic in this header. */
const REPLY_TOPIC_HEADER = 'kafka_replyTopic';

/**
 * Returns true if a copy of a record should keep this header. The excluded headers would make the copy be
 * dropped as a duplicate job, expire with the original, trigger a reply to the original caller, or count as a
 * dead letter.
 */
export const isCopiedHeader = ({ key }: HeaderView): boolean =>
  key !== REPLY_TOPIC_HEADER && !key.startsWith('tidemark.') && !key.startsWith(DEAD_LETTER_HEADER_PREFIX);

/** Never creates the topic. Once the record is on its way, aborting has no effect. */
export async function sendRecord(
  context: OperationContext,
  record: Pick<RecordView, 'topic' | 'key' | 'value' | 'headers'> & {
    readonly partition?: number | undefined;
  },
): Promise<Receipt> {
  const { topic, partition = 0 } = record;
  const { partitions } = await context.admin.topics.describe(topic);
  requirePartitions(
    topic,
    partitions.map((each) => each.partition),
    [partition],
  );
  if (context.signal.aborted)
    throw new OperationError({ type: 'aborted' }, 'interrupted before the record was sent');
  const producer = new Producer(context.clientOptions(PRODUCER_CONFIG));
  try {
    const receipt = await producer.send(record);
    if (receipt.isDuplicateJob)
      throw invalidInputError(
        'the record was dropped, because its job ID is taken',
        'Change or remove the header with the job ID.',
      );
    return receipt;
  } finally {
    await producer.close();
  }
}
