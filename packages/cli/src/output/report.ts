// Formats the output of all commands. A command passes its data and a description of the table, and `-o`
// selects the format. JSON contains the data itself, so that columns can change without breaking scripts.
import { stringifyExactly } from '@tidemark/client/exact-json';
import { renderFields, renderTable, type Column, type TableOptions } from './table.ts';
import { toYaml } from './yaml.ts';

export const outputFormats = ['table', 'wide', 'json', 'jsonl', 'yaml'] as const;
export type OutputFormat = (typeof outputFormats)[number];

/** Formats a list. `json` and `yaml` print an array, and `jsonl` one object per line. */
export function renderList<Row extends object>(
  format: OutputFormat,
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  { terminalWidth }: Pick<TableOptions, 'terminalWidth'> = {},
): string {
  switch (format) {
    case 'table':
    case 'wide':
      return renderTable(rows, columns, { wide: format === 'wide', terminalWidth });
    case 'json':
      return `${stringifyExactly(rows, undefined, 2)}\n`;
    case 'jsonl':
      return rows.map((row) => `${stringifyExactly(row)}\n`).join('');
    case 'yaml':
      return toYaml(rows);
  }
}

/**
 * Formats one document, for people as fields followed by tables. `human` is called only for these formats.
 */
export function renderDocument(
  format: OutputFormat,
  document: object,
  human: (wide: boolean) => readonly string[],
): string {
  switch (format) {
    case 'table':
    case 'wide':
      return human(format === 'wide')
        .filter((section) => section !== '')
        .join('\n');
    case 'json':
      return `${stringifyExactly(document, undefined, 2)}\n`;
    case 'jsonl':
      return `${stringifyExactly(document)}\n`;
    case 'yaml':
      return toYaml(document);
  }
}

export { renderFields, renderTable, type Column };
