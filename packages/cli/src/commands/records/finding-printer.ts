// Prints the findings of `verify` to stdout as they arrive: as text, as one JSON document, or as lines of
// JSON. Nothing is kept in memory, so the number of findings is not limited.
import type { Writable } from 'node:stream';
import { partitionName } from '@tidemark/core';
import { RECEIPT_VERDICTS, type VerifyFinding, type VerifySummary } from '@tidemark/operations';
import { writeWithBackpressure } from '../../command-context.ts';
import { formatCount } from '../../output/quantity.ts';
import type { OutputFormat } from '../../output/report.ts';

export class FindingPrinter {
  readonly #stdout: Writable;
  readonly #format: OutputFormat;
  #count = 0;

  constructor(stdout: Writable, format: OutputFormat) {
    this.#stdout = stdout;
    this.#format = format;
  }

  async finding(finding: VerifyFinding): Promise<void> {
    const first = this.#count++ === 0;
    if (this.#format === 'json') {
      await writeWithBackpressure(
        this.#stdout,
        `${first ? '{"findings":[\n' : ',\n'}  ${JSON.stringify(finding)}`,
      );
    } else if (this.#format === 'jsonl') {
      await writeWithBackpressure(this.#stdout, `${JSON.stringify(finding)}\n`);
    } else await writeWithBackpressure(this.#stdout, `${sentence(finding)}\n`);
  }

  async summary(summary: VerifySummary): Promise<void> {
    if (this.#format === 'json') {
      const before = this.#count === 0 ? '{"findings":[' : '\n';
      await writeWithBackpressure(this.#stdout, `${before}],"summary":${JSON.stringify(summary)}}\n`);
    } else if (this.#format === 'jsonl') {
      await writeWithBackpressure(this.#stdout, `${JSON.stringify({ summary })}\n`);
    } else await writeWithBackpressure(this.#stdout, people(summary));
  }
}

function sentence(finding: VerifyFinding): string {
  const { verdict, topic, partition, offset, count, detail, leaderEpoch, inSyncReplicas, line } = finding;
  const range = count === 1 ? `${offset}` : `${offset}..${offset + count - 1}`;
  const safety = `epoch ${leaderEpoch}, in sync ${inSyncReplicas.join(',')}${finding.onDisk ? ', on disk' : ''}`;
  return `${verdict.padEnd(8)} ${partitionName(topic, partition)}@${range}  ${detail}  (line ${line}: ${safety})`;
}

function people({ receipts, records, ok, tornLastLine }: VerifySummary): string {
  const counts = RECEIPT_VERDICTS.filter((verdict) => verdict === 'ok' || records[verdict] > 0)
    .map((verdict) => `${formatCount(records[verdict])} ${verdict}`)
    .join(', ');
  const torn = tornLastLine ? 'The last line is incomplete and was ignored.\n' : '';
  const verdict = ok
    ? 'No acknowledged records were lost, moved or changed.'
    : 'Acknowledged records were LOST, MOVED or CHANGED.';
  return `${torn}${formatCount(receipts)} receipts: ${counts}.\n${verdict}\n`;
}
