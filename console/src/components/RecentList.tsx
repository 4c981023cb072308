// A short list that the brokers search and cut, and that is polled.
import type { ComponentChildren } from "preact";
import { useApi } from "../lib/load";
import type { Query } from "../lib/query";
import { useQueryState } from "../lib/router";
import { Card } from "./Layout";
import { LongTable } from "./Pager";
import { SearchBox } from "./SearchBox";
import { Loaded, Notice } from "./States";
import type { Column } from "./Table";

const POLL_MS = 5000;

interface RecentListProps<T> {
  path: string;
  query?: Query;
  /** Such as "changes". */
  plural: string;
  description: string;
  needs: string;
  columns: Column<T>[];
  stacked?: boolean;
  empty: ComponentChildren;
}

export function RecentList<T>({
  path,
  query,
  plural,
  description,
  needs,
  ...table
}: RecentListProps<T>) {
  const [search, setSearch] = useQueryState("search");
  const load = useApi<{ items: T[]; complete: boolean }>(path, {
    query: { search, ...query },
    pollMs: POLL_MS,
    keepPrevious: true,
  });
  return (
    <Card>
      <div class="toolbar">
        <SearchBox label={`Search ${plural}`} value={search} onChange={setSearch} />
        <span class="muted">{description}</span>
      </div>
      <Loaded load={load} what={`the ${plural}`} needs={needs}>
        {({ items, complete }) => (
          <>
            {!complete && <Notice tone="warn">Some {plural} of a broker are missing.</Notice>}
            <LongTable
              {...table}
              label={plural}
              rows={items}
              rowKey={(row) => items.indexOf(row)}
            />
          </>
        )}
      </Loaded>
    </Card>
  );
}
