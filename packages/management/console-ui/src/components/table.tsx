// Tables, and the filter and pages of a list. The server filters, so a list can have any length.

import type { ApiError } from '@tidemark/console';
import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { formatCount } from '../format.ts';
import { hrefWith, parameter } from '../router.ts';
import { TYPING_PAUSE_MS } from '../typing-pause.ts';
import { Empty } from './feedback.tsx';

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** Both are aligned to the right. The title of `actions` is only for screen readers. */
  readonly kind?: 'number' | 'actions';
}

interface TableProps<Row> {
  label: string;
  columns: readonly Column<Row>[];
  rowKey: (row: Row) => string | number;
  /** A row with an error shows it after its first cell. */
  errorOf?: (row: Row) => ApiError | undefined;
  /** An `Empty` that says how rows come to exist. */
  empty: ComponentChildren;
}

export function Table<Row>({
  label,
  rows,
  columns,
  rowKey,
  errorOf,
  empty,
}: TableProps<Row> & { rows: readonly Row[] }) {
  if (rows.length === 0) return <>{empty}</>;
  return (
    <div class="table" role="group" aria-label={label} tabIndex={0}>
      <table aria-label={label}>
        <thead>
          <tr>
            {columns.map(({ title, kind }) => (
              <th key={title} scope="col" class={kind}>
                <span>{title}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => {
            const error = errorOf?.(row);
            return (
              <tr key={rowKey(row)}>
                {columns.slice(0, error && 1).map(({ title, kind, cell }) => (
                  <td key={title} class={kind}>
                    {cell(row)}
                  </td>
                ))}
                {error && (
                  <td class="row-error" colSpan={columns.length - 1}>
                    {error.message}
                  </td>
                )}
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
}

/** The input for a list, from the address. */
export const paging = () => ({ filter: parameter('filter') ?? '', page: Number(parameter('page')) || 1 });

export function PagedTable<Row>({
  data: { rows, total, page, pageSize },
  ...table
}: TableProps<Row> & { data: { rows: readonly Row[]; total: number; page: number; pageSize: number } }) {
  const { filter } = paging();
  const before = (page - 1) * pageSize;
  return (
    <>
      <Table
        {...table}
        rows={rows}
        empty={filter === '' ? table.empty : <Empty title={`Nothing matches “${filter}”`} />}
      />
      {total > pageSize && (
        <nav class="row end" aria-label={`Pages of ${table.label}`}>
          <span class="muted">
            {formatCount(before + 1)}–{formatCount(before + rows.length)} of {formatCount(total)}
          </span>
          {page > 1 && (
            <a class="button" href={hrefWith({ page: page - 1 })}>
              Previous
            </a>
          )}
          {before + pageSize < total && (
            <a class="button" href={hrefWith({ page: page + 1 })}>
              Next
            </a>
          )}
        </nav>
      )}
    </>
  );
}

/** Edits the parameter `filter`. Keep it outside of `Loaded`, or it loses the focus. */
export function ListFilter({ label }: { label: string }) {
  const { filter } = paging();
  const input = useRef<HTMLInputElement>(null);
  const timer = useRef<ReturnType<typeof setTimeout> | undefined>(undefined);
  useEffect(() => {
    if (timer.current === undefined) input.current!.value = filter;
  }, [filter]);
  useEffect(() => () => clearTimeout(timer.current), []);
  const onInput = (): void => {
    clearTimeout(timer.current);
    timer.current = setTimeout(() => {
      timer.current = undefined;
      location.replace(hrefWith({ filter: input.current!.value || undefined, page: undefined }));
    }, TYPING_PAUSE_MS);
  };
  return (
    <input
      ref={input}
      type="search"
      class="filter"
      aria-label={label}
      aria-keyshortcuts="/"
      placeholder={label}
      onInput={onInput}
    />
  );
}
