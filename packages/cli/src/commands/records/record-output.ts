// Writes records to stdout in the format of the command's options, many at a time.
import type { Writable } from 'node:stream';
import type { RecordView } from '@tidemark/operations';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { ByteSink } from '../../format/byte-sink.ts';
import { compileOutputFormat, writeJson, type RecordWriter } from '../../format/output-format.ts';
import { RECORD_TABLE_HEADERS, writeTableRow } from '../../format/table-format.ts';

const WRITE_BYTES = 64 * 1_024;

/** The output format: text before, between and after the records, and the format of each record. */
export interface RecordOutputStyle {
  readonly before: string;
  readonly between: string;
  readonly after: (count: number) => string;
  readonly record: RecordWriter;
}

export function recordOutputStyle(context: CommandContext, format: string | undefined): RecordOutputStyle {
  const plain = { before: '', between: '', after: () => '' };
  if (format !== undefined) {
    if (context.output !== undefined)
      throw usageFailure('--format and --output exclude each other; keep one');
    return { ...plain, record: compileOutputFormat(format) };
  }
  switch (context.output) {
    case 'table':
      return { ...plain, before: RECORD_TABLE_HEADERS, record: writeTableRow };
    case 'json':
      return {
        before: '[',
        between: ',',
        after: (count) => (count === 0 ? ']\n' : '\n]\n'),
        record: jsonItem,
      };
    case 'jsonl':
    case 'wide':
    case 'yaml':
    case undefined:
      return { ...plain, record: jsonLine };
  }
}

const jsonLine: RecordWriter = (record, sink) => {
  writeJson(record, sink);
  sink.text('\n');
};

const jsonItem: RecordWriter = (record, sink) => {
  sink.text('\n  ');
  writeJson(record, sink);
};

export class RecordOutput {
  readonly #stdout: Writable;
  readonly #style: RecordOutputStyle;
  readonly #sink = new ByteSink();
  #count = 0;

  constructor({ io }: CommandContext, style: RecordOutputStyle) {
    this.#stdout = io.stdout;
    this.#style = style;
    this.#sink.text(style.before);
  }

  /** Number of records added so far. */
  get count(): number {
    return this.#count;
  }

  /** Whether there is something to write. */
  get isPending(): boolean {
    return this.#sink.length > 0;
  }

  /** Whether there is enough for a large write. */
  get isFull(): boolean {
    return this.#sink.length >= WRITE_BYTES;
  }

  add(record: RecordView): void {
    if (this.#count > 0) this.#sink.text(this.#style.between);
    this.#style.record(record, this.#sink);
    this.#count++;
  }

  /** Returns false if stdout is closed. */
  flush(): Promise<boolean> {
    return this.isPending ? writeWithBackpressure(this.#stdout, this.#sink.take()) : Promise.resolve(true);
  }

  /** Writes the rest, with the text after the last record. */
  end(): Promise<boolean> {
    this.#sink.text(this.#style.after(this.#count));
    return this.flush();
  }
}
