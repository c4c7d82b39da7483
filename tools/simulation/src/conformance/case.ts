// A conformance suite is a list of cases that every implementation of a port must pass, independent of the
// test runner.
//
//   for (const conformance of diskConformance) it(conformance.name, () => conformance.run(makeDisk));
//
// A case throws an AssertionError if the implementation violates the contract. It never waits for real time,
// so a simulated implementation can be driven from outside, e.g. with `clock.settle(conformance.run(make))`.

import assert from 'node:assert/strict';
import { DiskError, type DiskErrorCode, type DiskFile } from '@tidemark/core';

export interface ConformanceCase<T> {
  readonly name: string;
  /** `make` returns a new, empty implementation. */
  readonly run: (make: () => T | Promise<T>) => Promise<void>;
}

/** Bytes that depend on position and `salt`, so that misplaced bytes are detected. */
export function testPatternBytes(length: number, salt = 0): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length; at++) bytes[at] = (at * 31 + (at >> 8) * 17 + salt * 101 + 7) & 0xff;
  return bytes;
}

export function assertSameBytes(actual: Uint8Array, expected: Uint8Array, what: string): void {
  assert.equal(actual.length, expected.length, `${what}: length`);
  const at = actual.findIndex((byte, index) => byte !== expected[index]);
  assert.equal(at, -1, `${what}: byte ${at} differs`);
}

/** Asserts that `work` rejects with a DiskError with one of these codes. */
export async function assertDiskError(
  work: Promise<unknown>,
  codes: readonly DiskErrorCode[],
  what: string,
): Promise<void> {
  const outcome = await work.then(
    () => undefined,
    (error: unknown) => error,
  );
  assert(outcome instanceof DiskError, `${what}: must fail with a DiskError, but ${String(outcome)}`);
  assert(codes.includes(outcome.code), `${what}: must fail with ${codes.join(' or ')}, not ${outcome.code}`);
}

/** Writes all bytes and continues after short writes, as every caller of a Disk must. */
export async function writeAll(
  file: DiskFile,
  parts: readonly Uint8Array[],
  position: number,
): Promise<void> {
  let rest = parts.filter((part) => part.length > 0);
  let at = position;
  while (rest.length > 0) {
    const written = await file.write(rest, at);
    const requested = rest.reduce((sum, part) => sum + part.length, 0);
    assert(
      Number.isInteger(written) && written > 0 && written <= requested,
      `wrote ${written} of ${requested}`,
    );
    at += written;
    let skip = written;
    rest = rest.flatMap((part) => {
      const skipped = Math.min(skip, part.length);
      skip -= skipped;
      return skipped === part.length ? [] : [part.subarray(skipped)];
    });
  }
}
