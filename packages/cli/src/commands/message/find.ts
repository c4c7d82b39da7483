// Implements `tidemark message find`: prints the records of a topic with a key, a header or a name. The
// brokers search only the partitions and offsets that can contain them.
import { noRecordError, readRecord, topicReadRanges, type RecordAddress } from '@tidemark/operations';
import { requireTopic, withAdmin, withOperations } from '../../cluster-access.ts';
import { parsePositionOption, type CommandContext } from '../../command-context.ts';
import { RecordOutput, recordOutputStyle, type RecordOutputStyle } from '../records/record-output.ts';
import { reportDeletedRecords } from '../records/record-range.ts';
import { noMatchError } from './no-match-error.ts';
import {
  partitionsToSearch,
  formatSearchScope,
  recordSearch,
  recordWithId,
  type FindOptions,
} from './record-search.ts';
import { searchRanges } from './search-ranges.ts';

export async function findRecords(
  context: CommandContext,
  [name]: readonly string[],
  options: FindOptions,
): Promise<undefined> {
  const style = recordOutputStyle(context, options.format);
  if (options.id !== undefined) return printOne(context, recordWithId(name, options.id, options), style);
  const search = recordSearch(name, options);
  const range = {
    from: parsePositionOption(context, options.from),
    to: options.to === undefined ? undefined : parsePositionOption(context, options.to),
    stopsAtEnd: true,
    onDeleted: reportDeletedRecords(context),
  };
  const { topic, selectors } = search;
  const all = await requireTopic(context.cluster, topic);
  const chosen = partitionsToSearch(search, options, all);
  const spans = await withOperations(context, (operation) =>
    topicReadRanges(operation, topic, chosen, range),
  );
  const output = new RecordOutput(context, style);
  const { num: maxRecords = Infinity } = options;
  const searched = await withAdmin(context.cluster, (admin) =>
    searchRanges(context, admin, output, { spans, selectors, maxRecords }),
  );
  await output.end();
  if (context.interruption.requested) return undefined;
  const isPartial = chosen.length < all.length && search.key !== undefined && options.partition === undefined;
  if (output.count === 0) throw await noMatchError(context, search, { ...searched, spans, isPartial });
  if (isPartial && output.count < maxRecords) {
    const place = formatSearchScope(topic, chosen);
    context.io.stderr.write(`searched ${place}, where the default partitioner puts this key; ${OTHERS}\n`);
  }
  return undefined;
}

const OTHERS = 'to search the others, too: --all-partitions';

async function printOne(
  context: CommandContext,
  name: RecordAddress,
  style: RecordOutputStyle,
): Promise<undefined> {
  const found = await withOperations(context, (operation) => readRecord(operation, name));
  if (found === undefined) throw noRecordError(name);
  const output = new RecordOutput(context, style);
  output.add(found.record);
  await output.end();
  return undefined;
}
