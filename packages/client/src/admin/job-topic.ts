// The topic to which a job was sent. It stays the same when the job becomes a dead letter, and when it is resent.
import { decodeUtf8, localName } from '@tidemark/core';
import { JOB_TOPIC_HEADER, type RecordHeader } from '@tidemark/record';

export interface JobQueue {
  readonly groupId: string;
  /** The client's namespace. Headers have full names. */
  readonly namespace: string | undefined;
}

/** `topic` has the record. The header counts only in the topic of the queue, so that the producers of one bound topic cannot pose as those of another. */
export function jobTopic(
  { groupId, namespace }: JobQueue,
  topic: string,
  headers: readonly RecordHeader[],
): string {
  const value =
    topic === groupId ? headers.findLast(({ key }) => key === JOB_TOPIC_HEADER)?.value : undefined;
  return value == null ? topic : (localName(namespace, decodeUtf8(value)) ?? topic);
}
