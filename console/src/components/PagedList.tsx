// A list that the API searches and pages. The search and the position are in the URL.
import type { ComponentChildren } from "preact";
import type { Page } from "../api/types";
import { formatCount, formatNumber } from "../lib/format";
import { type Load, useApi } from "../lib/load";
import type { Query } from "../lib/query";
import { setQuery, useRoute } from "../lib/router";
import { useTrail } from "../lib/trail";
import { Button } from "./Button";
import { Card } from "./Layout";
import { Pager } from "./Pager";
import { SearchBox } from "./SearchBox";
import { Empty, Loaded, Notice } from "./States";
import { Table, type TableProps } from "./Table";

const PAGE_SIZE = 50;

/** Loads the page that the URL names, for a `PagedList`. */
export function usePagedList<T>(
  path: string,
  { query, pollMs }: { query?: Query; pollMs?: number } = {},
): Load<Page<T>> {
  const { search, after, sort } = useRoute().query;
  return useApi(path, {
    query: { limit: PAGE_SIZE, search, after, sort, ...query },
    pollMs,
    keepPrevious: true,
  });
}

interface PagedListProps<T> extends Pick<TableProps<T>, "columns" | "rowKey" | "stacked"> {
  list: Load<Page<T>>;
  /** The noun for a row, such as "topic". */
  noun: string;
  plural?: string;
  /** The ACL that the list takes. */
  needs?: string;
  /** Shown when there is nothing even without a search. */
  empty: ComponentChildren;
  /** Shown above a list that is not complete. */
  partial?: string;
  /** Controls beside the search box. */
  toolbar?: ComponentChildren;
}

export function PagedList<T>(props: PagedListProps<T>) {
  const { list, noun, plural = `${noun}s` } = props;
  const { search = "", after = "", sort = "" } = useRoute().query;
  const trail = useTrail("after", `${sort} ${search}`);
  const noMatch = (
    <Empty
      icon="search"
      title={`No matching ${plural}`}
      action={<Button onClick={() => setQuery({ search: "", after: "" })}>Show all</Button>}
    />
  );
  return (
    <Card>
      <div class="toolbar">
        <SearchBox
          label={`Search ${plural}`}
          value={search}
          onChange={(text) => setQuery({ search: text, after: "" }, { replace: true })}
        />
        {props.toolbar}
      </div>
      <Loaded load={list} what={`the ${plural}`} needs={props.needs}>
        {({ items, total, next, complete, unsorted = 0 }) => (
          <div aria-busy={list.loading}>
            {complete === false && (
              <Notice tone="warn">
                {props.partial ?? `A coordinator is offline, so some ${plural} may be missing.`}
              </Notice>
            )}
            {unsorted > 0 && (
              <Notice tone="warn">
                {formatCount(unsorted, noun, plural)} could not be read in time, and so came last. A
                search narrows the list.
              </Notice>
            )}
            <Table
              order={{ sort, onChange: (chosen) => setQuery({ sort: chosen, after: "" }) }}
              label={plural}
              columns={props.columns}
              rowKey={props.rowKey}
              rows={items}
              stacked={props.stacked}
              empty={search === "" && after === "" ? props.empty : noMatch}
            />
            {items.length > 0 && (
              <Pager
                previousLabel={trail.knowsPrevious ? "Previous" : "First"}
                onPrevious={trail.back}
                onNext={next === null ? undefined : () => trail.forward(next)}
              >
                {items.length < total && `${formatNumber(items.length)} of `}
                {formatCount(total, noun, plural)}
              </Pager>
            )}
          </div>
        )}
      </Loaded>
    </Card>
  );
}
