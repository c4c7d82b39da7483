// What the upgrade suite checks in the log directory of a node: its journal, and the segments that the
// journal must leave in Kafka's format.
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { requireKafka, runKafkaTool } from '@tidemark/bench';
import { NodeDisk } from '@tidemark/broker';
import { Skipped } from '@tidemark/harness';
import { hasJournalEntries } from '@tidemark/log';
import { runInProcess } from '../integration/start-server.ts';

const KAFKA_TOOL_MS = 120_000;
/** Kafka's tool prints a line for each batch, and `runKafkaTool` keeps only 8 MiB of output. */
const SEGMENTS_PER_RUN = 3;

export const hasJournal = ({ dataDirectory }) => hasJournalEntries(new NodeDisk(dataDirectory), '.');

/** The folder stays after the journal is emptied, so this also finds a journal that was used earlier. */
export function requireNoJournalFolder({ id, dataDirectory }) {
  if (existsSync(join(dataDirectory, 'journal'))) throw new Error(`node ${id} has a journal`);
}

export function requireReplay({ id, log }) {
  if (!log.some(({ msg }) => msg.includes('from the journal')))
    throw new Error(`node ${id} has not replayed its journal`);
}

/**
 * Throws unless `tidemark log dump` and Kafka's tool find `expected` records of the topic on a stopped node.
 */
export async function dumpSegments({ dataDirectory }, topic, expected) {
  const segments = readdirSync(dataDirectory, { recursive: true })
    .filter((path) => path.startsWith(`${topic}-`) && path.endsWith('.log'))
    .map((path) => join(dataDirectory, path));
  const requireAll = (tool, counts) => {
    const found = counts.reduce((sum, count) => sum + count, 0);
    if (found !== expected) throw new Error(`${tool} finds ${found} valid records instead of ${expected}`);
  };

  const batches = [];
  for (const segment of segments) {
    const { code, stdout, stderr } = await runInProcess(['log', 'dump', segment, '-o', 'json']);
    if (code !== 0 || stderr !== '') throw new Error(`log dump ${segment} exited with ${code}: ${stderr}`);
    batches.push(...JSON.parse(stdout));
  }
  requireAll(
    'log dump',
    batches.map(({ recordCount }) => recordCount),
  );

  try {
    requireKafka();
  } catch (error) {
    if (error instanceof Skipped) return `with log dump only, because ${error.message}`;
    throw error;
  }
  const counts = [];
  for (let at = 0; at < segments.length; at += SEGMENTS_PER_RUN) {
    const files = ['--files', segments.slice(at, at + SEGMENTS_PER_RUN).join(',')];
    const output = await runKafkaTool('org.apache.kafka.tools.DumpLogSegments', files, KAFKA_TOOL_MS);
    for (const [, count] of output.matchAll(/ count: (\d+) .* isvalid: true/g)) counts.push(Number(count));
  }
  requireAll('DumpLogSegments', counts);
  return 'with log dump and DumpLogSegments';
}
