// The expected content of a compacted log, derived from the appended records and from what the log promised
// to be durable. Rules:
//
//   C1  every record is one that was appended at its offset, and offsets increase
//   C2  the last record of each key below the log end offset is present; a tombstone and the records it hides may be missing once
//       `delete.retention.ms` has passed since it was appended
//   C3  the log end offset is at least the promised one and at most the end of the appended records
//   C4  records of aborted transactions may be missing, and do not hide earlier records of their keys
//   C5  no key has two committed records below the first dirty offset, where tombstones may be removed

export interface ModelRecord {
  readonly offset: number;
  readonly key: string;
  /** Null: a tombstone. */
  readonly value: string | null;
  readonly appendedMs: number;
}

export interface CompactionExpectation {
  readonly records: readonly ModelRecord[];
  /** Records of aborted transactions. */
  readonly aborted: readonly ModelRecord[];
  /** Records that are being truncated. They may be present until the truncation has finished. */
  readonly leaving: readonly ModelRecord[];
  readonly durableEnd: number;
  readonly highestEnd: number;
  readonly nowMs: number;
  readonly deleteRetentionMs: number;
}

export interface FoundRecord {
  readonly offset: number;
  readonly key: string;
  readonly value: string | null;
}

export function compactionViolations(
  found: readonly FoundRecord[],
  endOffset: number,
  expected: CompactionExpectation,
): string[] {
  const faults: string[] = [];
  if (endOffset < expected.durableEnd) {
    faults.push(`C3 lost: ends at ${endOffset}, but ${expected.durableEnd} was synced`);
  }
  if (endOffset > expected.highestEnd) faults.push(`C3: ends at ${endOffset}, above ${expected.highestEnd}`);
  const history = [...expected.records, ...expected.leaving];
  const aborted = new Set(expected.aborted.map(identity));
  const known = new Set([...history.map(identity), ...aborted]);
  let before = -1;
  for (const record of found) {
    if (record.offset <= before) faults.push(`C1: ${record.offset} comes after ${before}`);
    before = record.offset;
    if (!known.has(identity(record))) faults.push(`C1: ${identity(record)} was not appended`);
  }
  const visible = found.filter((record) => !aborted.has(identity(record)));
  // During a truncation, either history may be present.
  const complete = [expected.records, ...(expected.leaving.length > 0 ? [history] : [])].map((records) =>
    lastRecordFaults(visible, endOffset, records, expected),
  );
  faults.push(...(complete.find((each) => each.length === 0) ?? complete[0]!));
  return faults;
}

export function cleanPartViolations(committed: readonly FoundRecord[], firstDirtyOffset: number): string[] {
  const clean = committed.filter(({ offset }) => offset < firstDirtyOffset);
  const last = new Map(clean.map((record) => [record.key, record]));
  return clean
    .filter((record) => last.get(record.key) !== record)
    .map((record) => `C5: ${identity(record)} was replaced, but the log is clean up to ${firstDirtyOffset}`);
}

function lastRecordFaults(
  found: readonly FoundRecord[],
  endOffset: number,
  records: readonly ModelRecord[],
  expected: CompactionExpectation,
): string[] {
  const faults: string[] = [];
  const last = new Map<string, ModelRecord>();
  for (const record of records) if (record.offset < endOffset) last.set(record.key, record);
  const existing = new Map(found.map((record) => [record.key, record]));
  for (const record of last.values()) {
    const newest = existing.get(record.key);
    if (newest?.offset === record.offset) continue;
    const mayBeGone =
      record.value === null && expected.nowMs >= record.appendedMs + expected.deleteRetentionMs;
    if (mayBeGone && newest === undefined) continue;
    const instead = newest === undefined ? 'nothing' : identity(newest);
    faults.push(`C2: the last record of its key, ${identity(record)}, is missing; the log has ${instead}`);
  }
  return faults;
}

function identity({ offset, key, value }: FoundRecord): string {
  return `${offset} ${key}=${value ?? '(tombstone)'}`;
}
