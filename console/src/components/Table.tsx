import type { ComponentChildren } from "preact";
import { classes } from "../lib/format";
import { Icon } from "./Icon";

/** The share of the width that is left for each column that is not wide. */
const OTHER_PERCENT = 8;

export interface Column<T> {
  title: string;
  cell: (row: T) => ComponentChildren;
  /**
   * "wide" takes the spare width; use it for names that users choose, which wrap there.
   * "number" and "actions" align to the right, and "actions" has no visible title.
   */
  kind?: "wide" | "number" | "actions";
  /** The API's name for the order by this column, highest first; "" is the order by name. */
  sort?: string;
  /** A phone leaves the column out. */
  minor?: boolean;
}

export interface TableProps<T> {
  label: string;
  columns: Column<T>[];
  rows: readonly T[];
  rowKey: (row: T) => string | number;
  /** Shown instead of a table without rows. */
  empty?: ComponentChildren;
  /** A phone shows each row on several lines, without the titles. */
  stacked?: boolean;
  order?: { sort: string; onChange: (sort: string) => void };
}

export function Table<T>({ label, columns, rows, rowKey, empty, order, stacked }: TableProps<T>) {
  if (rows.length === 0 && empty !== undefined) {
    return <>{empty}</>;
  }
  const wideCount = columns.filter(({ kind }) => kind === "wide").length;
  const widePercent = Math.max(100 - OTHER_PERCENT * (columns.length - wideCount), 30) / wideCount;
  return (
    <div class="table-scroll">
      <table class={classes("table", stacked && "stacked")} aria-label={label}>
        <thead>
          <tr>
            {columns.map(({ title, kind, sort, minor }) => (
              <th
                key={title}
                scope="col"
                class={classes(kind, minor && "minor")}
                aria-sort={
                  order && order.sort === sort ? (sort ? "descending" : "ascending") : undefined
                }
                style={kind === "wide" ? { width: `${widePercent}%` } : undefined}
              >
                {order && sort !== undefined ? (
                  <button
                    type="button"
                    class="sort"
                    title="Sort the whole list"
                    onClick={() => order.onChange(sort)}
                  >
                    {title}
                    <Icon name="down" />
                  </button>
                ) : (
                  <span class={classes(kind === "actions" && "visually-hidden")}>{title}</span>
                )}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={rowKey(row)}>
              {columns.map(({ title, kind, cell, minor }) => (
                <td key={title} class={classes(kind, minor && "minor")}>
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
