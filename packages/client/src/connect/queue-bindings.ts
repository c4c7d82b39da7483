// Binds the group of a queue to other topics. Its workers learn of them from their coordinator.
import { TidemarkError } from '@tidemark/core';
import type { Binding } from '../binding.ts';
import type { Provisioner } from './provisioner.ts';
import { keepJobs } from './queue-retention.ts';
import { defaultDeadLetterTopic } from './retries.ts';

export async function bindQueue(
  provisioner: Provisioner,
  queue: string,
  topic: string,
  bindings: Binding | readonly Binding[],
): Promise<boolean> {
  const { admin } = provisioner;
  if (topic === queue) {
    const text = `the queue ${queue} already gets all records of its own topic; bind it to another topic`;
    throw new TidemarkError('INVALID_REQUEST', text);
  }
  const [deadLetterTopic = defaultDeadLetterTopic(queue)] = await admin.groups.deadLetterTopics([queue]);
  if (topic === deadLetterTopic) {
    const text = `${topic} is the dead-letter topic of ${queue}, so failed jobs would return without end; bind another queue to it`;
    throw new TidemarkError('INVALID_REQUEST', text);
  }
  await provisioner.ensureTopicNamed(topic);
  const isChanged = await admin.groups.bind(queue, topic, bindings);
  // After a rejected binding, the topic would keep all its records for a queue that never reads them.
  await keepJobs(provisioner, queue, topic);
  return isChanged;
}
