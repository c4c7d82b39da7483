// Tables in the style of kubectl and rpk: uppercase headers, two spaces between columns, no borders and no
// trailing spaces. An empty table still has a header, so that scripts can use `| tail -n +2`.

export interface Column<Row> {
  /** Printed in uppercase. */
  readonly header: string;
  readonly cell: (row: Row) => string | number;
  readonly align?: 'left' | 'right';
  /** Shown only with `-o wide`. */
  readonly wide?: boolean;
  /** Omitted if the terminal is too narrow for the table, starting with the last such column. */
  readonly optional?: boolean;
}

export interface TableOptions {
  readonly wide?: boolean;
  /** Width of the terminal in characters. Undefined for files and pipes. */
  readonly terminalWidth?: number | undefined;
}

const GAP = '  ';

// Replaces C0 and C1 control characters, because data from a topic could otherwise move the cursor or break
// the rows.
// oxlint-disable-next-line no-control-regex
export const CONTROL_CHARACTERS = /[\u0000-\u001f\u007f-\u009f]/g;

const printable = (text: string): string =>
  text.replace(CONTROL_CHARACTERS, (character) =>
    character === '\t' ? '\\t' : character === '\n' ? '\\n' : '\ufffd',
  );

const length = (text: string): number => Array.from(text).length;

export function renderTable<Row>(
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  { wide = false, terminalWidth = Infinity }: TableOptions = {},
): string {
  const shown = columns.filter((column) => wide || column.wide !== true);
  const cells = rows.map((row) => shown.map((column) => printable(String(column.cell(row)))));
  const headers = shown.map((column) => column.header.toUpperCase());
  const widths = headers.map((header, at) =>
    cells.reduce((width, row) => Math.max(width, length(row[at]!)), length(header)),
  );
  const total = widths.reduce((sum, width) => sum + width + GAP.length, -GAP.length);
  const dispensable = shown.findLast(({ optional }) => optional === true);
  if (!wide && total > terminalWidth && dispensable !== undefined) {
    const others = shown.filter((column) => column !== dispensable);
    return renderTable(rows, others, { terminalWidth });
  }
  const line = (texts: readonly string[]): string =>
    texts
      .map((text, at) => {
        const padding = ' '.repeat(widths[at]! - length(text));
        return shown[at]!.align === 'right' ? padding + text : text + padding;
      })
      .join(GAP)
      .trimEnd();
  return [headers, ...cells].map((row) => `${line(row)}\n`).join('');
}

/** Formats `NAME  value` pairs, one per line. */
export function renderFields(fields: readonly (readonly [name: string, value: string | number])[]): string {
  const width = fields.reduce((widest, [name]) => Math.max(widest, length(name)), 0);
  return fields
    .map(
      ([name, value]) =>
        `${name.toUpperCase().padEnd(width)}${GAP}${printable(String(value))}`.trimEnd() + '\n',
    )
    .join('');
}
