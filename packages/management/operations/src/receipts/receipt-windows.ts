// Reads a receipt file in windows of limited size. A window is large enough to read the partitions
// efficiently, and small enough that the memory does not depend on the length of the file.
import { invalidInputError, OperationError } from '../operation-error.ts';
import { parseReceiptLine, type ReceiptLine } from './receipt-line.ts';

export interface NumberedReceipt extends ReceiptLine {
  /** Line number in the file, starting at 1. */
  readonly line: number;
}

export interface WindowLimits {
  readonly maxRecords: number;
  readonly maxLines: number;
}

/** Takes less than 30 MB, with 4 bytes per record and a few hundred bytes per line. */
const DEFAULT_RECEIPT_WINDOW: WindowLimits = { maxRecords: 500_000, maxLines: 50_000 };

/** Limit for one line of the file. It leaves ample room, because a line's up to 1,000 checksums take 8 KB. */
const MAX_LINE_BYTES = 64 * 1_024;

export class ReceiptWindows {
  readonly #limits: WindowLimits;
  #line = 0;
  #isTorn = false;

  constructor(limits: WindowLimits = DEFAULT_RECEIPT_WINDOW) {
    this.#limits = limits;
  }

  /** True if the last line is incomplete because the writing process was killed. The line is ignored. */
  get isTorn(): boolean {
    return this.#isTorn;
  }

  /** Throws an `OperationError` with the line number if a line is not a receipt. */
  async *read(input: AsyncIterable<Buffer>): AsyncGenerator<readonly NumberedReceipt[], void, undefined> {
    let receipts: NumberedReceipt[] = [];
    let records = 0;
    for await (const text of this.#lines(input)) {
      const parsed = parseReceiptLine(text);
      if ('fault' in parsed) {
        throw new OperationError(
          { type: 'invalid-receipt' },
          `line ${this.#line} of the receipts ${parsed.fault}`,
        );
      }
      receipts.push({ ...parsed, line: this.#line });
      records += parsed.count;
      if (records < this.#limits.maxRecords && receipts.length < this.#limits.maxLines) continue;
      yield receipts;
      receipts = [];
      records = 0;
    }
    if (receipts.length > 0) yield receipts;
  }

  async *#lines(input: AsyncIterable<Buffer>): AsyncGenerator<string, void, undefined> {
    let rest = Buffer.alloc(0);
    for await (const chunk of input) {
      const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
      let at = 0;
      for (let end = bytes.indexOf(10, at); end >= 0; end = bytes.indexOf(10, at)) {
        this.#line += 1;
        if (end > at) yield bytes.toString('utf8', at, end);
        at = end + 1;
      }
      rest = Buffer.from(bytes.subarray(at));
      if (rest.length > MAX_LINE_BYTES) {
        throw invalidInputError(
          `line ${this.#line + 1} of the receipts has more than ${MAX_LINE_BYTES} bytes`,
        );
      }
    }
    this.#isTorn = rest.length > 0;
  }
}
