import type { ComponentChildren } from "preact";
import { classes } from "../lib/format";

/** The share of the width that is left for each column that is not wide. */
const OTHER_PERCENT = 9;

export interface Column<T> {
  title: string;
  cell: (row: T) => ComponentChildren;
  /**
   * "wide" takes the spare width and cuts long text; use it for names that users choose.
   * "number" and "actions" align to the right, and "actions" has no visible title.
   */
  kind?: "wide" | "number" | "actions";
}

export interface TableProps<T> {
  label: string;
  columns: Column<T>[];
  rows: readonly T[];
  rowKey: (row: T) => string | number;
  /** Shown instead of a table without rows. */
  empty?: ComponentChildren;
}

export function Table<T>({ label, columns, rows, rowKey, empty }: TableProps<T>) {
  if (rows.length === 0 && empty !== undefined) {
    return <>{empty}</>;
  }
  const wideCount = columns.filter(({ kind }) => kind === "wide").length;
  const widePercent = Math.max(100 - OTHER_PERCENT * (columns.length - wideCount), 30) / wideCount;
  return (
    <div class="table-scroll">
      <table class="table" aria-label={label}>
        <thead>
          <tr>
            {columns.map(({ title, kind }) => (
              <th
                key={title}
                scope="col"
                class={kind}
                style={kind === "wide" ? { width: `${widePercent}%` } : undefined}
              >
                <span class={classes(kind === "actions" && "visually-hidden")}>{title}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={rowKey(row)}>
              {columns.map(({ title, kind, cell }) => (
                <td key={title} class={kind}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
