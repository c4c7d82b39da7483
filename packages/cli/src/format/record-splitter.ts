// Splits a stream into records at a terminator. Records are views of the chunks. Only a record that spans two
// chunks is copied. A record longer than the limit is an error, which limits the buffered data.
import { CommandFailure } from '../exit.ts';

export class RecordSplitter {
  readonly #terminator: Buffer;
  readonly #perRecord: number;
  readonly #maxRecordBytes: number;
  #held: Buffer[] = [];
  #heldBytes = 0;
  /** Number of terminators in the buffered data. */
  #heldTerminators = 0;
  /** Position in the buffered data from which the search continues. */
  #searched = 0;

  constructor(terminator: Buffer, terminatorsPerRecord: number, maxRecordBytes: number) {
    this.#terminator = terminator;
    this.#perRecord = terminatorsPerRecord;
    this.#maxRecordBytes = maxRecordBytes;
  }

  /**
   * Yields the records that end in `chunk`, without their last terminator. The caller must consume all of
   * them before the next call.
   */
  *push(chunk: Buffer): Generator<Buffer, void, undefined> {
    const length = this.#terminator.length;
    // A terminator of several bytes can span two chunks. The data is therefore joined and searched from the
    // first position where it could start.
    const bytes = length === 1 ? chunk : Buffer.concat([...this.#held, chunk]);
    let from = length === 1 ? 0 : Math.max(this.#searched, this.#heldBytes - length + 1, 0);
    if (length > 1) this.#hold([]);
    let begin = 0;
    for (;;) {
      const found = bytes.indexOf(this.#terminator, from);
      if (found === -1) break;
      from = found + length;
      if (++this.#heldTerminators < this.#perRecord) continue;
      this.#heldTerminators = 0;
      yield this.#complete(bytes.subarray(begin, found));
      begin = from;
    }
    this.#searched = from - begin;
    if (begin < bytes.length) this.#hold([...this.#held, bytes.subarray(begin)]);
  }

  /** Returns the last record if the input ended without a terminator, or undefined. */
  end(): Buffer | undefined {
    return this.#heldBytes === 0 ? undefined : this.#complete(Buffer.alloc(0));
  }

  #hold(tokens: Buffer[]): void {
    this.#held = tokens;
    this.#heldBytes = tokens.reduce((sum, token) => sum + token.length, 0);
    this.#check(this.#heldBytes);
  }

  #complete(end: Buffer): Buffer {
    this.#check(this.#heldBytes + end.length);
    if (this.#heldBytes === 0) return end;
    const record = Buffer.concat([...this.#held, end]);
    this.#hold([]);
    return record;
  }

  #check(bytes: number): void {
    if (bytes <= this.#maxRecordBytes) return;
    throw new CommandFailure(`a record of the input is longer than ${this.#maxRecordBytes} bytes`, {
      hint: 'check the record separator in the format; see `tidemark produce --format help`',
    });
  }
}
