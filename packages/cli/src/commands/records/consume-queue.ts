// Implements `tidemark consume -q GROUP`, which takes records as a member of a share group. A record is
// acknowledged when it was written to stdout.
import { ShareConsumer, type ShareRecord } from '@tidemark/client';
import { TidemarkError, withNamespaceFlag } from '@tidemark/core';
import { clientOptions, requireTopic, withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { ByteSink } from '../../format/byte-sink.ts';
import type { RecordOutputStyle } from './record-output.ts';
import type { ConsumeOptions } from './record-printer.ts';

/** Options that cannot be combined with `-q`, because the share group decides which records a worker gets. */
const EXCLUDED = {
  group: '-g',
  commitInterval: '--commit-interval',
  to: '--to',
  filter: '--filter',
  scanLimit: '--scan-limit',
  exitAtEnd: '-e',
  partition: '--partition',
} as const;

export async function consumeQueue(
  context: CommandContext,
  topics: readonly string[],
  options: ConsumeOptions,
  style: RecordOutputStyle,
): Promise<undefined> {
  checkOptions(options);
  const groupId = options.queue!;
  const { num = Infinity, ack = 'accept' } = options;
  const { stderr, stdout } = context.io;
  for (const topic of topics) await requireTopic(context.cluster, topic);
  await warnOfNewGroup(context, groupId);
  // Do not lock records that will not be printed.
  const limits = num < 500 ? { 'max.poll.records': num, 'share.acquire.mode': 'record_limit' } : {};
  const queue = new ShareConsumer({
    ...clientOptions(context.cluster, limits),
    groupId,
    topics,
    onLate: (_job, { detail }) => stderr.write(`${detail}; the record is delivered again\n`),
    onError: (error) => stderr.write(`${error instanceof Error ? error.message : String(error)}\n`),
  });
  let count = 0;
  try {
    await writeWithBackpressure(stdout, style.before);
    for await (const job of queue.records({ signal: context.interruption.signal })) {
      if (!(await print(context, job, count === 0 ? '' : style.between, style))) {
        await job.release();
        break;
      }
      void job[ack]();
      count += 1;
      if (count >= num) break;
    }
    await writeWithBackpressure(stdout, style.after(count));
  } finally {
    await queue.close();
  }
  return undefined;
}

function checkOptions(options: ConsumeOptions): void {
  const names = Object.keys(EXCLUDED) as (keyof typeof EXCLUDED)[];
  const excluded = names.find((name) => options[name] !== undefined);
  if (excluded !== undefined) {
    throw usageFailure(
      `${EXCLUDED[excluded]} and -q exclude each other`,
      excluded === 'group'
        ? 'use -g for a consumer group, and -q for a share group'
        : 'use -n to stop after a number of records',
    );
  }
  if (options.from === undefined) return;
  throw usageFailure(
    `--from ${options.from} with -q: the group decides where it starts`,
    'set it with `tidemark group alter GROUP --set share.auto.offset.reset=...` before its first use',
  );
}

/** Returns false if stdout is closed. */
function print(
  { io }: CommandContext,
  { record }: ShareRecord<Uint8Array, Uint8Array>,
  between: string,
  style: RecordOutputStyle,
): Promise<boolean> {
  const sink = new ByteSink();
  sink.text(between);
  const { topic, partition, offset, timestampMs, keyBytes: key, valueBytes: value, headers } = record;
  style.record({ topic, partition, offset, timestampMs, key, value, headers }, sink);
  return writeWithBackpressure(io.stdout, sink.take());
}

/**
 * Warns if the share group is new and starts at the end of the log, because users expect to see the existing
 * records.
 */
async function warnOfNewGroup(context: CommandContext, groupId: string): Promise<void> {
  const name = 'share.auto.offset.reset';
  const isLatest = await withAdmin(context.cluster, async (admin) => {
    try {
      await admin.groups.describe(groupId);
      return false;
    } catch (error) {
      if (!(error instanceof TidemarkError) || error.error !== 'GROUP_ID_NOT_FOUND') return false;
    }
    const [described] = await admin.configs.describeMany([{ type: 'group', name: groupId }], [name]);
    return described?.entries.find((entry) => entry.name === name)?.value === 'latest';
  });
  if (!isLatest) return;
  context.io.stderr.write(
    withNamespaceFlag(
      context.cluster.namespace,
      `share group ${groupId} is new, so it gets only new records; to get the existing ones, stop its workers, then: tidemark group seek ${groupId} --to start --execute\n`,
    ),
  );
}
