import type { ComponentChildren } from "preact";
import { useQueryState } from "../lib/router";
import { formatNumber } from "../lib/format";
import { Button } from "./Button";
import { Table, type TableProps } from "./Table";

interface PagerProps {
  /** Undefined where there is no such page. */
  onPrevious: (() => void) | undefined;
  onNext: (() => void) | undefined;
  previousLabel?: string;
  nextLabel?: string;
  children: ComponentChildren;
}

/** The footer of a list: a summary, and buttons if there are other pages. */
export function Pager(props: PagerProps) {
  const { onPrevious, onNext, previousLabel = "Previous", nextLabel = "Next" } = props;
  return (
    <footer class="pager">
      <span class="muted">{props.children}</span>
      {(onPrevious ?? onNext) && (
        <div class="row">
          <Button small disabled={!onPrevious} onClick={onPrevious}>
            {previousLabel}
          </Button>
          <Button small disabled={!onNext} onClick={onNext}>
            {nextLabel}
          </Button>
        </div>
      )}
    </footer>
  );
}

const ROWS_PER_PAGE = 100;

/** A table of rows that are all loaded but may be thousands. The page number is in the URL. */
export function LongTable<T>(props: TableProps<T>) {
  const { rows } = props;
  const [wanted, setPage] = useQueryState("page", "1");
  const pages = Math.ceil(rows.length / ROWS_PER_PAGE);
  const page = Math.max(Math.min(parseInt(wanted) || 1, pages), 1);
  const first = (page - 1) * ROWS_PER_PAGE;
  const shown = rows.slice(first, first + ROWS_PER_PAGE);
  return (
    <>
      <Table {...props} rows={shown} />
      {pages > 1 && (
        <Pager
          onPrevious={page > 1 ? () => setPage(String(page - 1)) : undefined}
          onNext={page < pages ? () => setPage(String(page + 1)) : undefined}
        >
          {formatNumber(first + 1)}–{formatNumber(first + shown.length)} of{" "}
          {formatNumber(rows.length)}
        </Pager>
      )}
    </>
  );
}
