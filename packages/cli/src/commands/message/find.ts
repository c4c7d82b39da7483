// Implements `tidemark message find`: prints the records of a topic with a key, a header or a name. The brokers search only the
// partitions and offsets that can contain them.
import { noRecordAt, readRecord, topicSpans, type RecordName } from '@tidemark/operations';
import { requireTopic, withAdmin, withOperations } from '../../cluster-access.ts';
import { readPosition, type CommandContext } from '../../command-context.ts';
import { RecordOutput, styleOf, type Style } from '../records/record-output.ts';
import { reportDeleted } from '../records/record-range.ts';
import { notFound } from './not-found.ts';
import {
  partitionsToSearch,
  placeName,
  recordSearch,
  recordWithId,
  type FindOptions,
} from './record-search.ts';
import { searchSpans } from './search-spans.ts';

export async function findRecords(
  context: CommandContext,
  [name]: readonly string[],
  options: FindOptions,
): Promise<undefined> {
  const style = styleOf(context, options.format);
  if (options.id !== undefined) return printOne(context, recordWithId(name, options.id, options), style);
  const search = recordSearch(name, options);
  const range = {
    from: readPosition(context, options.from),
    to: options.to === undefined ? undefined : readPosition(context, options.to),
    stopsAtEnd: true,
    onDeleted: reportDeleted(context),
  };
  const { topic, selectors } = search;
  const all = await requireTopic(context.cluster, topic);
  const chosen = partitionsToSearch(search, options, all);
  const spans = await withOperations(context, (operation) => topicSpans(operation, topic, chosen, range));
  const output = new RecordOutput(context, style);
  const { num: maxRecords = Infinity } = options;
  const searched = await withAdmin(context.cluster, (admin) =>
    searchSpans(context, admin, output, { spans, selectors, maxRecords }),
  );
  await output.end();
  if (context.interruption.requested) return undefined;
  const isPartial = chosen.length < all.length && search.key !== undefined && options.partition === undefined;
  if (output.count === 0) throw await notFound(context, search, { ...searched, spans, isPartial });
  if (isPartial && output.count < maxRecords) {
    const place = placeName(topic, chosen);
    context.io.stderr.write(`searched ${place}, where the default partitioner puts this key; ${OTHERS}\n`);
  }
  return undefined;
}

const OTHERS = 'to search the others, too: --all-partitions';

async function printOne(context: CommandContext, name: RecordName, style: Style): Promise<undefined> {
  const found = await withOperations(context, (operation) => readRecord(operation, name));
  if (found === undefined) throw noRecordAt(name);
  const output = new RecordOutput(context, style);
  output.add(found.record);
  await output.end();
  return undefined;
}
