// Implements `tidemark message trace`: shows the path of a record from its producer to the groups that read
// it.
import { readRecordTrace, type TraceGap } from '@tidemark/operations';
import { missingDataNote } from '../../broker-responses.ts';
import { withOperations } from '../../cluster-access.ts';
import { terminalSize, writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { renderDocument } from '../../output/report.ts';
import { parseRecordAddress } from '../../partition-selection.ts';
import { traceSections } from './trace-view.ts';

export async function traceRecord(context: CommandContext, [id]: readonly string[]): Promise<undefined> {
  const name = parseRecordAddress(id!);
  const onGap = (gap: TraceGap): void => {
    const note =
      gap.type === 'group'
        ? `group ${gap.groupId} is missing: ${gap.error.message}`
        : missingDataNote(context.cluster, gap.broker, gap.type);
    context.io.stderr.write(`${note}\n`);
  };
  const { trace, record } = await withOperations(context, (operation) =>
    readRecordTrace(operation, name, onGap),
  );
  const { width } = terminalSize(context.io);
  const text = renderDocument(context.output ?? 'table', trace, () => traceSections(trace, record, width));
  await writeWithBackpressure(context.io.stdout, text);
  return undefined;
}
