// Tests the syntax of positions and how they resolve to offsets in a partition.
import { expect } from 'chai';
import { CommandFailure, parseOffsetSpec } from '@tidemark/cli';
import { startingOffset } from '@tidemark/operations';

const NOW = Date.UTC(2026, 5, 1);
const range = { startOffset: 10, endOffset: 50 };
const lands = (text: string, timestampOffset?: number) =>
  startingOffset(parseOffsetSpec(text, NOW), range, timestampOffset);

describe('offset syntax', () => {
  it('accepts names for start and end, including those of other tools', () => {
    for (const word of ['start', 'earliest', 'beginning']) expect(lands(word).offset).to.equal(10);
    for (const word of ['end', 'latest']) expect(lands(word).offset).to.equal(50);
  });

  it('accepts offsets relative to start and end, limited to the log', () => {
    expect(lands('+2').offset).to.equal(12);
    expect(lands('+200').offset).to.equal(50);
    expect(lands('-3').offset).to.equal(47);
    expect(lands('-300').offset).to.equal(10);
    expect(lands('+0').offset).to.equal(10);
    expect(lands('-0').offset).to.equal(50);
  });

  it('accepts absolute offsets', () => {
    expect(lands('47')).to.deep.equal({ offset: 47, skipBelow: 47, missing: 0 });
  });

  it('waits for future offsets, and reports deleted ones', () => {
    expect(lands('60')).to.deep.equal({ offset: 50, skipBelow: 60, missing: 0 });
    expect(lands('7')).to.deep.equal({ offset: 10, skipBelow: 10, missing: 3 });
  });

  it('accepts ISO timestamps, dates, Unix seconds and milliseconds, and durations', () => {
    const newYear = { kind: 'timestamp', timestampMs: Date.UTC(2026, 0, 1) };
    for (const text of [
      '@2026-01-01T00:00:00Z',
      '@2026-01-01T01:00:00+01:00',
      '@2026-01-01T00:00:00',
      '@2026-01-01',
      '@1767225600000',
      '@1767225600',
    ]) {
      expect(parseOffsetSpec(text, NOW), text).to.deep.equal(newYear);
    }
    expect(parseOffsetSpec('@-90m', NOW)).to.deep.equal({ kind: 'timestamp', timestampMs: NOW - 5_400_000 });
  });

  it('starts at the end if no record is new enough', () => {
    expect(lands('@2026-01-01', 33).offset).to.equal(33);
    expect(lands('@2026-01-01', undefined).offset).to.equal(50);
  });

  it('rejects invalid positions with the syntax', () => {
    for (const text of [
      '',
      'middle',
      '1.5',
      '+x',
      '-',
      '+',
      '@',
      '@yesterday',
      '@12345678901234',
      '-1.5',
      '0x10',
    ]) {
      expect(() => parseOffsetSpec(text, NOW), text)
        .to.throw(CommandFailure)
        .with.property('exitCode', 2);
    }
  });
});
