// Writes the table of results into the page of the release checks.
import { readFileSync } from 'node:fs';
import type { Check } from './check.ts';
import { writeAtomically, type Result, type Results } from './results.ts';

export const PAGE = 'docs/internals/release-checks.md';
export const [BEGIN, END] = ['<!-- release-check:begin -->', '<!-- release-check:end -->'];

/** Replaces the text between the markers of the page, and returns the new text. */
export function writeTable(page: string, checks: readonly Check[], results: Results): string {
  const text = readFileSync(page, 'utf8');
  const [begin, end] = [text.indexOf(BEGIN), text.indexOf(END)];
  if (begin < 0 || end < begin) throw new Error(`${page} needs the lines ${BEGIN} and ${END}`);
  const table = formatTable(checks, results);
  writeAtomically(page, `${text.slice(0, begin)}${BEGIN}\n\n${table}\n\n${text.slice(end)}`);
  return table;
}

function formatTable(checks: readonly Check[], results: Results): string {
  const rows = checks
    .map((check) => ({ check, result: results.get(check.name) }))
    .filter(({ check, result }) => check.isOptional !== true || result !== undefined);
  const passed = rows.filter(({ result }) => result?.status === 'passed');
  const earlier = passed.filter(({ result }) => result?.commit !== results.commit).length;
  const carried = earlier > 0 ? ` Another ${earlier} passed on an earlier commit and did not run again.` : '';
  return [
    `${passed.length - earlier} of ${rows.length} checks passed on commit ${results.commit}.${carried}`,
    '',
    ...align(
      ['Check', 'Commit', 'Result', 'Duration'],
      rows.map(({ check, result }) => [check.title, ...cellsOf(result, results.commit)]),
    ),
  ].join('\n');
}

function cellsOf(result: Result | undefined, candidate: string): string[] {
  if (result === undefined || result.runs === 0) return ['', '**not run**', ''];
  const { commit, status, detail, durationMs, failures } = result;
  const verdict = status === 'passed' ? status : `**${status}**`;
  const history = status !== 'failed' && failures > 0 ? ` (failed runs before: ${failures})` : '';
  const figures = detail === '' ? '' : `: ${detail.replace(/\s+/g, ' ').replace(/[|*`<]/g, '\\$&')}`;
  return [
    commit === candidate ? commit : `${commit} (earlier)`,
    verdict + history + figures,
    status === 'unfinished' ? '' : `${(durationMs / 60_000).toFixed(1)} min`,
  ];
}

/** Pads the cells as the formatter does, so that the page passes `make verify`. */
function align(header: string[], rows: string[][]): string[] {
  const widths = header.map((title, at) => Math.max(title.length, ...rows.map((row) => row[at]!.length)));
  return [header, widths.map((width) => '-'.repeat(width)), ...rows].map(
    (row) => `| ${row.map((cell, at) => cell.padEnd(widths[at]!)).join(' | ')} |`,
  );
}
