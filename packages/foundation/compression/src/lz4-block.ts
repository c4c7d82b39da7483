// Decodes one independent LZ4 block into existing memory (lz4_Block_format.md of the LZ4 project). Contract:
// never throws, and the result never depends on what the output contained before. Positions are below 2^31;
// `| 0` saves the overflow checks.

const MIN_MATCH = 4;
/** Not exported, because V8 does not fold exported constants. */
const COPY_STEP_BYTES = 16;
/** The free space that the output needs after its limit. */
export const OUTPUT_SLACK_BYTES = COPY_STEP_BYTES;

/**
 * Decodes `input` from `start` to `end` into `output` from `first` on. Returns the end of the output, or -1
 * if it is invalid or exceeds `limit`.
 */
export function decodeLz4Block(
  input: DataView,
  start: number,
  end: number,
  output: DataView,
  first: number,
  limit: number,
): number {
  let at = start | 0;
  let to = first | 0;
  while (at < end) {
    const token = input.getUint8(at++);
    let literals = token >> 4;
    for (let more = literals === 15 ? 255 : 0; more === 255; literals += more) {
      if (at >= end) return -1;
      more = input.getUint8(at++);
    }
    if (literals > end - at || literals > limit - to) return -1;
    if (at + literals + COPY_STEP_BYTES <= end) copySteps(input, at, output, to, literals);
    else copyBytes(input, at, output, to, literals);
    at = (at + literals) | 0;
    to = (to + literals) | 0;
    if (at + 2 > end) return at === end ? to : -1;

    const distance = input.getUint16(at, true);
    at = (at + 2) | 0;
    let match = (token & 15) + MIN_MATCH;
    for (let more = match === 15 + MIN_MATCH ? 255 : 0; more === 255; match += more) {
      if (at >= end) return -1;
      more = input.getUint8(at++);
    }
    if (distance === 0 || distance > to - first || match > limit - to) return -1;
    if (distance >= COPY_STEP_BYTES) copySteps(output, to - distance, output, to, match);
    else copyBytes(output, to - distance, output, to, match);
    to = (to + match) | 0;
  }
  // The block is invalid, because a valid block ends with a sequence that contains only literals.
  return -1;
}

/**
 * Copies up to one step more than `length`. Doubles are the widest values that JavaScript moves without
 * allocating.
 */
function copySteps(source: DataView, from: number, target: DataView, to: number, length: number): void {
  let done = 0;
  do {
    const low = source.getFloat64((from + done) | 0, true);
    const high = source.getFloat64((from + done + 8) | 0, true);
    // Copying bytes as doubles preserves every bit pattern except NaN, so a possible NaN is copied byte by
    // byte. Testing the sum is 20 % faster than testing both values.
    if (Number.isNaN(low + high)) {
      copyBytes(source, from + done, target, to + done, COPY_STEP_BYTES);
    } else {
      target.setFloat64((to + done) | 0, low, true);
      target.setFloat64((to + done + 8) | 0, high, true);
    }
    done = (done + COPY_STEP_BYTES) | 0;
  } while (done < length);
}

function copyBytes(source: DataView, from: number, target: DataView, to: number, length: number): void {
  for (let done = 0; done < length; done++) target.setUint8(to + done, source.getUint8(from + done));
}
