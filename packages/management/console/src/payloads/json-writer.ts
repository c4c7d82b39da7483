// Writes decoded values directly as JSON text, so that no number is rounded. The writer throws at its length
// and depth limits, which stops the decoder however many items a payload claims to contain.

import { DecodeError } from './decode-error.ts';
import type { WireReader } from './wire-reader.ts';

/**
 * Reads one value from `input` and writes it to `output`. Throws DecodeError if the value cannot be decoded.
 */
export type Decoder = (input: WireReader, output: JsonWriter) => void;

export interface DecodedText {
  readonly json: string;
  readonly isCut: boolean;
}

const MAX_DEPTH = 64;
/** Converting a longer number to text is slow. */
const MAX_DECIMAL = { bytes: 128, scale: 300 };

class OutputFull extends Error {}

export class JsonWriter {
  readonly #maxLength: number;
  #text = '';
  #depth = 0;
  #separator = '';

  private constructor(maxLength: number) {
    this.#maxLength = maxLength;
  }

  static run(decode: Decoder, input: WireReader, maxLength: number): DecodedText {
    const output = new JsonWriter(maxLength);
    try {
      decode(input, output);
    } catch (error) {
      if (!(error instanceof OutputFull)) throw error;
    }
    return { json: output.#text.slice(0, maxLength), isCut: output.#text.length > maxLength };
  }

  value(value: string | number | bigint | boolean | null): void {
    const isText = typeof value === 'string' || (typeof value === 'number' && !Number.isFinite(value));
    this.#write(isText ? this.#quoted(String(value)) : String(value), ',');
  }

  /** The shortest text that identifies the 32-bit number. */
  float(value: number): void {
    const rounded = [6, 7, 8, 9].map((digits) => Number(value.toPrecision(digits)));
    this.value(rounded.find((each) => Math.fround(each) === value) ?? value);
  }

  bytes(bytes: Buffer): void {
    this.value(`0x${bytes.toString('hex', 0, this.#maxLength)}`);
  }

  /** `unscaled` is in two's complement, with the highest byte first. */
  decimal(unscaled: Buffer, scale: number): void {
    if (unscaled.length > MAX_DECIMAL.bytes || Math.abs(scale) > MAX_DECIMAL.scale)
      throw new DecodeError(
        `A decimal has ${unscaled.length} bytes and the scale ${scale}. The limits are ${MAX_DECIMAL.bytes} and ${MAX_DECIMAL.scale}.`,
      );
    const whole = BigInt.asIntN(8 * unscaled.length, BigInt(`0x0${unscaled.toString('hex')}`));
    const digits = String(whole < 0 ? -whole : whole).padStart(scale + 1, '0');
    if (scale <= 0) this.value(whole * 10n ** BigInt(-scale));
    else this.#write(`${whole < 0 ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`, ',');
  }

  /** Begins a member of an object. */
  name(name: string): void {
    this.#write(this.#quoted(name), ':');
  }

  nested(brackets: '{}' | '[]', writeContent: () => void): void {
    if (++this.#depth > MAX_DEPTH)
      throw new DecodeError(`The payload is nested more than ${MAX_DEPTH} levels deep.`);
    this.#write(brackets[0]!, '');
    writeContent();
    this.#separator = '';
    this.#write(brackets[1]!, ',');
    this.#depth -= 1;
  }

  #quoted(text: string): string {
    return JSON.stringify(text.slice(0, this.#maxLength));
  }

  #write(text: string, nextSeparator: string): void {
    this.#text += this.#separator + text;
    this.#separator = nextSeparator;
    if (this.#text.length > this.#maxLength) throw new OutputFull();
  }
}
