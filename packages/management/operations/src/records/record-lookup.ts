// Finds the newest records with a key or job ID, in one topic after the other. Each topic gets a limited
// time, so that a large one does not delay the others.
import type { Admin } from '@tidemark/client/admin';
import { isInternalTopic, TidemarkError } from '@tidemark/core';
import { JOB_ID_HEADER, validateJobId } from '@tidemark/record';
import type { OperationContext } from '../operation-context.ts';
import { queueNames } from '../queues/queues.ts';
import { mergeScans } from './merged-scan.ts';
import { partitionBounds, withinBrokerTimeout, type PartitionBounds } from './partition-bounds.ts';
import { PartitionScan, type ScannedRecord, type ScanOptions } from './partition-scan.ts';
import { searchSelectors } from './record-search.ts';

export interface LookupOptions<Content> extends Pick<ScanOptions<Content>, 'keep'> {
  readonly keyOrJobId: string;
  /** The only topic to search. By default, all topics except internal ones are searched. */
  readonly topic?: string | undefined;
  /** The last topic of the previous call. */
  readonly after?: string | undefined;
}

export interface TopicLookup<Content> {
  readonly topic: string;
  readonly records: readonly ScannedRecord<Content>[];
  /** Older records were not searched. */
  readonly isPartial: boolean;
  /** A job with this ID is not due yet, so it has no record. */
  readonly hasDelayedJob: boolean;
  /** Some or all partitions were not searched. */
  readonly error: TidemarkError | undefined;
}

const MAX_TOPICS = 200;
const MAX_RECORDS = 20;
const BUDGET_MS = 1_000;

/** Searches at least one topic, if any remains. */
export async function lookUpRecords<Content>(
  context: OperationContext,
  options: LookupOptions<Content>,
): Promise<{ readonly topics: readonly TopicLookup<Content>[]; readonly remainingTopics: number }> {
  const all = await topicsToSearch(context.admin, options);
  const next = await context.admin.topics.describeMany(all.slice(0, MAX_TOPICS));
  if (options.topic !== undefined && next[0]!.error !== undefined) throw next[0]!.error;
  const { bounds, unreadable } = await partitionBounds(context, next);
  const deadlineMs = performance.now() + BUDGET_MS;
  const topics: TopicLookup<Content>[] = [];
  for (const { name, error } of next) {
    const found = await lookUpIn(
      context,
      name,
      bounds.filter(({ topic }) => topic === name),
      options,
    );
    topics.push({
      ...found,
      error: error ?? found.error ?? unreadable.find(({ topic }) => topic === name)?.error,
    });
    if (performance.now() >= deadlineMs || topics.flatMap(({ records }) => records).length >= MAX_RECORDS)
      break;
  }
  return { topics, remainingTopics: all.length - topics.length };
}

async function topicsToSearch(
  admin: Admin,
  { topic, after = '' }: LookupOptions<unknown>,
): Promise<readonly string[]> {
  if (topic !== undefined) return [topic];
  return (await admin.topics.listNames()).filter((name) => !isInternalTopic(name) && name > after).sort();
}

async function lookUpIn<Content>(
  context: OperationContext,
  topic: string,
  bounds: readonly PartitionBounds[],
  { keyOrJobId, keep }: LookupOptions<Content>,
): Promise<TopicLookup<Content>> {
  const { admin, signal } = context;
  const selector = searchSelectors(keyOrJobId, [[JOB_ID_HEADER, keyOrJobId]], undefined).join(' OR ');
  const options = { direction: 'older', maxRecords: MAX_RECORDS, selectors: [selector], keep } as const;
  const scans = bounds.map((each) => new PartitionScan(admin, each, each.endOffset, MAX_RECORDS, options));
  let found: TopicLookup<Content> = {
    topic,
    records: [],
    isPartial: false,
    hasDelayedJob: false,
    error: undefined,
  };
  try {
    const { records, unreadable } = await mergeScans(scans, options, { signal, budgetMs: BUDGET_MS });
    found = {
      ...found,
      records,
      isPartial: scans.some(({ remainingOffsets }) => remainingOffsets > 0),
      error: unreadable[0]?.error,
    };
    // A delayed job has an offset without a record.
    const hasGaps = scans.some((scan) => scan.searchedRecords < scan.origin - scan.bounds.startOffset);
    return { ...found, hasDelayedJob: hasGaps && (await isDelayedJob(context, topic, keyOrJobId)) };
  } catch (error) {
    if (error instanceof TidemarkError) return { ...found, error };
    throw error;
  }
}

async function isDelayedJob(context: OperationContext, topic: string, id: string): Promise<boolean> {
  const { admin } = context;
  if (validateJobId(id) !== undefined || !(await queueNames(admin)).has(topic)) return false;
  const job = await withinBrokerTimeout(
    context,
    'the search for a delayed job',
    admin.queues.locateJob(topic, id),
  );
  return job?.isDelayed === true;
}
