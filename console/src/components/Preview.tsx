// The dry run of a request, shown in its dialog while the user fills it in.
import type { ComponentChildren } from "preact";
import { api } from "../api/client";
import { formatCount } from "../lib/format";
import { type Load, useLoad } from "../lib/load";
import { sleep } from "../lib/timing";
import { ErrorNotice, Loading, Notice } from "./States";
import { Table, type TableProps } from "./Table";

const DEBOUNCE_MS = 200;
const ROWS_MAX = 200;

/** Posts the body with `dry_run`. Without a body, there is no data. */
export function usePreview<T>(path: string, body: object | undefined): Load<T | undefined> {
  const text = body && JSON.stringify({ ...body, dry_run: true });
  return useLoad(
    async (signal) => {
      await sleep(DEBOUNCE_MS, signal);
      return text === undefined ? undefined : api.post<T>(path, JSON.parse(text) as object, signal);
    },
    [path, text],
    { keepPrevious: true },
  );
}

interface PreviewProps<T> {
  load: Load<T | undefined>;
  children: (data: T) => ComponentChildren;
}

export function Preview<T>({ load: { data, error, loading }, children }: PreviewProps<T>) {
  return (
    <section class="field preview" aria-label="Preview" aria-busy={loading}>
      <span class="field-label">Preview</span>
      {error ? (
        <ErrorNotice error={error} />
      ) : data !== undefined ? (
        children(data)
      ) : loading ? (
        <Loading />
      ) : (
        <Notice>Complete the form to see what will change.</Notice>
      )}
    </section>
  );
}

export function PreviewTable<T>({ rows, noun, ...table }: TableProps<T> & { noun: string }) {
  return (
    <>
      <Table {...table} rows={rows.slice(0, ROWS_MAX)} />
      <p class="field-hint">
        {rows.length > ROWS_MAX && `The first ${ROWS_MAX} of `}
        {formatCount(rows.length, noun)}
      </p>
    </>
  );
}
