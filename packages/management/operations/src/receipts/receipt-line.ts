// A line of a receipt file: the leader's acknowledgement of up to 1,000 consecutive records, as compact JSON.
// docs/reference/command-line.md describes the checksums. Fields may be added, but existing ones must not
// change.

export interface ReceiptLine {
  readonly topic: string;
  /** Distinguishes the topic from a later one with the same name. */
  readonly topicId: string;
  readonly partition: number;
  readonly leaderEpoch: number;
  /** -1 if the leader has the records but no longer knows their offset. */
  readonly baseOffset: number;
  /** Number of records, from 1 to `MAX_RECORDS_PER_LINE`. */
  readonly count: number;
  /** Timestamp of the first record, in ms. */
  readonly timestamp: number;
  readonly inSyncReplicas: readonly number[];
  readonly onDisk: boolean;
  /** The checksum of each record, ordered by offset. */
  readonly checksums: Uint32Array;
}

export const MAX_RECORDS_PER_LINE = 1_000;
const HEX_DIGITS = 8;

export function formatReceiptLine(line: ReceiptLine): string {
  let checksums = '';
  for (const checksum of line.checksums) checksums += checksum.toString(16).padStart(HEX_DIGITS, '0');
  return `${JSON.stringify({ ...line, checksums })}\n`;
}

/** Returns the parsed line, or a description of the error. */
export function parseReceiptLine(text: string): ReceiptLine | { readonly fault: string } {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    return { fault: `is not valid JSON: ${error instanceof Error ? error.message : String(error)}` };
  }
  if (typeof parsed !== 'object' || parsed === null) return { fault: 'is not a JSON object' };
  const fields = parsed as Record<string, unknown>;
  const wrong = (name: string, what: string): { readonly fault: string } => ({
    fault:
      `has no ${name} that is ${what}, but ${name in fields ? JSON.stringify(fields[name]) : 'none'}`.slice(
        0,
        200,
      ),
  });
  const { topic, topicId, partition, leaderEpoch, baseOffset, count, timestamp } = fields;
  const { inSyncReplicas, onDisk, checksums } = fields;
  if (typeof topic !== 'string' || topic === '') return wrong('topic', 'a name');
  if (typeof topicId !== 'string') return wrong('topicId', 'a text');
  if (!isWhole(partition, 0)) return wrong('partition', 'a whole number from 0 on');
  if (!isWhole(leaderEpoch, -1)) return wrong('leaderEpoch', 'a whole number from -1 on');
  if (!isWhole(baseOffset, -1)) return wrong('baseOffset', 'a whole number from -1 on');
  if (!isWhole(count, 1) || count > MAX_RECORDS_PER_LINE) {
    return wrong('count', `a whole number from 1 to ${MAX_RECORDS_PER_LINE}`);
  }
  if (!isWhole(timestamp, -1)) return wrong('timestamp', 'a time in ms');
  if (!Array.isArray(inSyncReplicas) || !inSyncReplicas.every((id) => isWhole(id, 0))) {
    return wrong('inSyncReplicas', 'a list of broker ids');
  }
  if (typeof onDisk !== 'boolean') return wrong('onDisk', 'true or false');
  if (typeof checksums !== 'string' || !/^[0-9a-f]*$/.test(checksums))
    return wrong('checksums', 'hexadecimal');
  if (checksums.length !== count * HEX_DIGITS) {
    return {
      fault: `has ${checksums.length} digits of checksums where ${count} records have ${count * HEX_DIGITS}`,
    };
  }
  const sums = Uint32Array.from({ length: count }, (_, at) =>
    Number.parseInt(checksums.slice(at * HEX_DIGITS, (at + 1) * HEX_DIGITS), 16),
  );
  return {
    topic,
    topicId,
    partition,
    leaderEpoch,
    baseOffset,
    count,
    timestamp,
    inSyncReplicas,
    onDisk,
    checksums: sums,
  };
}

function isWhole(value: unknown, minimum: number): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= minimum;
}
