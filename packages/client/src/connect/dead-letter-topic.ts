// Brokers list only the dead jobs in the current dead-letter topic of a queue, so the option `deadLetterTopic` does not replace a topic that has some.
// That is a warning and no error, because a deployment must still add and process jobs, and be able to close the dead ones.
import process from 'node:process';
import { DEAD_LETTER_TOPIC_CONFIG } from '@tidemark/config';
import { TidemarkError, withNamespaceFlag } from '@tidemark/core';
import type { Provisioner } from './provisioner.ts';

/** Resolves with `wanted`, unless that could hide dead jobs in `current`. */
export async function chooseDeadLetterTopic(
  provisioner: Provisioner,
  queue: string,
  current: string | undefined,
  wanted: string | undefined,
): Promise<string | undefined> {
  if (!current || wanted === undefined || wanted === current) return wanted ?? current;
  const reason = await reasonToKeep(provisioner, queue, current);
  if (reason === undefined) return wanted;
  const command = withNamespaceFlag(
    provisioner.admin.namespaces.current,
    `tidemark group alter ${queue} --set ${DEAD_LETTER_TOPIC_CONFIG}=${wanted}`,
  );
  const remedy = `resend or discard them and restart this process, or leave them behind with: ${command}`;
  process.emitWarning(
    `the queue ${queue} keeps its dead-letter topic ${current}, ${reason}; ${remedy}`,
    'TidemarkWarning',
  );
  return current;
}

async function reasonToKeep(
  provisioner: Provisioner,
  queue: string,
  topic: string,
): Promise<string | undefined> {
  const { queues, groups } = provisioner.admin;
  try {
    const partitions = await queues.deadLetterPartitions(queue);
    // The metadata may be from a broker that lags.
    if (partitions.length === 0 && (await provisioner.hasTopic(topic))) return 'which may have dead jobs';
    const found = await Promise.all(partitions.map((each) => groups.listDeadLetters(each, { maxCount: 0 })));
    return found.some(({ openCount }) => openCount > 0) ? 'which has dead jobs' : undefined;
  } catch (error) {
    if (!(error instanceof TidemarkError)) throw error;
    return `which may have dead jobs (${error.message})`;
  }
}
