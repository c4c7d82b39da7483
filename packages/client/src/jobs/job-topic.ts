// The topic to which a job was sent. It stays the same when the job becomes a dead letter, and when it is
// resent.
import { decodeUtf8, localName } from '@tidemark/core';
import { JOB_TOPIC_HEADER, type RecordHeader } from '@tidemark/record';

export interface JobQueue {
  readonly groupId: string;
  /**
   * The client's namespace. It is removed from topic names in headers, which include the namespace prefix.
   */
  readonly namespace: string | undefined;
}

/**
 * Returns the topic to which a job was originally sent, given the `topic` that holds its record. The job
 * topic header is trusted only in the queue's own topic. Otherwise, a producer of one bound topic could make
 * its records appear to come from another.
 */
export function jobTopic(
  { groupId, namespace }: JobQueue,
  topic: string,
  headers: readonly RecordHeader[],
): string {
  const value =
    topic === groupId ? headers.findLast(({ key }) => key === JOB_TOPIC_HEADER)?.value : undefined;
  return value == null ? topic : (localName(namespace, decodeUtf8(value)) ?? topic);
}
