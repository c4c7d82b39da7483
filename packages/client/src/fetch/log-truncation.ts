// Reports that records already read are no longer in the log, because an out-of-sync replica was elected
// (KIP-320) or the topic was deleted and recreated. With `auto.offset.reset=none`, the consumer throws the
// error. Otherwise, it calls `onTruncation`.
import process from 'node:process';
import { partitionName, TidemarkError } from '@tidemark/core';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import type { OffsetSpec } from '../metadata/offset-lookup.ts';

export interface LogTruncation extends TopicPartition {
  /** Offset of the next record that the application would have received. */
  readonly position: number;
  /** Leader epoch of the last record read. */
  readonly positionEpoch: number;
  /**
   * First offset at which the log may differ from the records read. Undefined if the leader does not know
   * `positionEpoch` or any later epoch.
   */
  readonly divergentOffset: number | undefined;
  /** Leader epoch of the records below `divergentOffset`. Undefined if `divergentOffset` is. */
  readonly divergentEpoch: number | undefined;
  /**
   * The topic was deleted and recreated. None of the records read are in the new topic, and none of its
   * records were read.
   */
  readonly isOtherTopic?: boolean | undefined;
}

/** A truncation after which the consumer continued. */
export interface ResumedTruncation extends LogTruncation {
  /** `divergentOffset`, or the position according to `auto.offset.reset` if that is undefined. */
  readonly resumedAt: OffsetSpec;
}

/**
 * Records that the consumer has read are no longer in the log. Thrown with `auto.offset.reset=none`. `error`
 * is OFFSET_OUT_OF_RANGE, because Kafka's LogTruncationException extends OffsetOutOfRangeException.
 *
 * @example
 * if (error instanceof LogTruncationError) consumer.seek(error, error.divergentOffset ?? 'start');
 */
export class LogTruncationError extends TidemarkError implements LogTruncation {
  readonly topic: string;
  readonly partition: number;
  readonly position: number;
  readonly positionEpoch: number;
  readonly divergentOffset: number | undefined;
  readonly divergentEpoch: number | undefined;
  readonly isOtherTopic: boolean;

  constructor(truncation: LogTruncation) {
    const { divergentOffset } = truncation;
    const remedy =
      divergentOffset === undefined
        ? 'seek to a position to continue'
        : `seek to ${divergentOffset} to read the current records`;
    super('OFFSET_OUT_OF_RANGE', `${describeTruncation(truncation)}; ${remedy}`);
    this.topic = truncation.topic;
    this.partition = truncation.partition;
    this.position = truncation.position;
    this.positionEpoch = truncation.positionEpoch;
    this.divergentOffset = divergentOffset;
    this.divergentEpoch = truncation.divergentEpoch;
    this.isOtherTopic = truncation.isOtherTopic ?? false;
  }
}

/** Describes the truncation in one sentence, without a suggested fix. */
function describeTruncation(truncation: LogTruncation): string {
  const { topic, partition, position, positionEpoch, divergentOffset, isOtherTopic } = truncation;
  if (isOtherTopic === true) {
    return `${partitionName(topic, partition)}: the topic was deleted and created again, and position ${position} belongs to the old one`;
  }
  return divergentOffset === undefined
    ? `${partitionName(topic, partition)}: the leader does not know leader epoch ${positionEpoch}, in which the consumer read up to ${position}: an unclean election has lost records`
    : `${partitionName(topic, partition)}: the log was truncated to ${divergentOffset}, below the position ${position} of leader epoch ${positionEpoch}: an unclean election has lost the records from ${divergentOffset}`;
}

/** Default handler: emits a process warning, which Node prints or passes to `process.on('warning')`. */
export function warnOfTruncation(truncation: ResumedTruncation): void {
  const { resumedAt } = truncation;
  const where =
    typeof resumedAt === 'object' ? `the first record since ${resumedAt.timestampMs} ms` : `${resumedAt}`;
  const text = `${describeTruncation(truncation)}; continuing at ${where}`;
  process.emitWarning(text, 'LogTruncationWarning');
}
