// Writes the table of results into the page of the release checks, and reads it on another machine.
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

/**
 * Returns the commit of the page's table and its results by the name of the check, or undefined if the page
 * has no table yet. The table does not have the completed parts of a check.
 */
export function readTable(
  page: string,
  checks: readonly Check[],
): { readonly commit: string; readonly results: ReadonlyMap<string, Result> } | undefined {
  const text = readFileSync(page, 'utf8');
  const table = text.slice(text.indexOf(BEGIN), text.indexOf(END));
  const commit = /checks passed on commit (\w+)/.exec(table)?.[1];
  if (commit === undefined) return undefined;
  const results = new Map<string, Result>();
  for (const line of table.split('\n')) {
    const [, title, ...cells] = line.split(/(?<!\\)\|/).map((cell) => cell.trim());
    const [check, result] = [checks.find((each) => each.title === title), resultOf(cells)];
    if (check !== undefined && result !== undefined) results.set(check.name, result);
  }
  return { commit, results };
}

function formatTable(checks: readonly Check[], results: Results): string {
  const rows = checks
    .map((check) => ({ check, result: results.get(check.name) }))
    .filter(({ check, result }) => check.isOptional !== true || result !== undefined);
  const passed = rows.filter(({ result }) => result?.status === 'passed');
  return [
    `${passed.length} of ${rows.length} checks passed on commit ${results.commit}.`,
    '',
    ...align(
      ['Check', 'Result', 'Duration'],
      rows.map(({ check, result }) => [check.title, ...cellsOf(result)]),
    ),
  ].join('\n');
}

function cellsOf(result: Result | undefined): string[] {
  if (result === undefined || result.runs === 0) return ['**not run**', ''];
  const { status, detail, durationMs, failures } = result;
  const verdict = status === 'passed' ? status : `**${status}**`;
  const failedBefore = failures - Number(status === 'failed');
  const history = failedBefore > 0 ? ` (failed runs before: ${failedBefore})` : '';
  const figures = detail === '' ? '' : `: ${detail.replace(/\s+/g, ' ').replace(/[|*`<]/g, '\\$&')}`;
  return [
    verdict + history + figures,
    status === 'unfinished' ? '' : `${(durationMs / 60_000).toFixed(1)} min`,
  ];
}

/** The inverse of `cellsOf`. */
function resultOf([outcome = '', duration = '']: readonly string[]): Result | undefined {
  const match = /^\**(passed|failed|unfinished)\**(?: \(failed runs before: (\d+)\))?(?:: (.*))?$/.exec(
    outcome,
  );
  if (match === null) return undefined;
  const [, status, failedBefore = 0, detail = ''] = match;
  return {
    status: status as Result['status'],
    detail: detail.replace(/\\([|*`<])/g, '$1'),
    durationMs: (Number.parseFloat(duration) || 0) * 60_000,
    runs: Number(failedBefore) + 1,
    failures: Number(failedBefore) + Number(status === 'failed'),
    parts: {},
  };
}

/** Pads the cells as the formatter does, so that the page passes `make verify`. */
function align(header: string[], rows: string[][]): string[] {
  const widths = header.map((title, at) => Math.max(title.length, ...rows.map((row) => row[at]!.length)));
  return [header, widths.map((width) => '-'.repeat(width)), ...rows].map(
    (row) => `| ${row.map((cell, at) => cell.padEnd(widths[at]!)).join(' | ')} |`,
  );
}
