// The two ways to list records: page by page, and live.
import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";
import { Badge } from "../../components/Badge";
import { Button } from "../../components/Button";
import { Card } from "../../components/Layout";
import { Pager } from "../../components/Pager";
import { Progress } from "../../components/Progress";
import { Empty, Failure, Loading, Notice } from "../../components/States";
import { formatBytes, formatCount, formatNumber } from "../../lib/format";
import { type Job, useJob } from "../../lib/job";
import { useRoute } from "../../lib/router";
import { useTrail } from "../../lib/trail";
import { clearSearch } from "./Filters";
import { ReplayNotice } from "./Origin";
import { readPage, type RecordPage } from "./paging";
import type { StoredRecord } from "./record";
import { RecordTable } from "./RecordTable";
import type { Selection } from "./selection";
import { follow, type Tail, TAIL_KEPT } from "./tail";

interface ResultsProps {
  selection: Selection;
  /** The reading starts again when this changes. */
  revision: number;
  /** The topic's record count is not 0. */
  hasOffsets: boolean;
  /** Renders the panel of the open record. */
  panel: (listed: StoredRecord[]) => ComponentChildren;
}

function ReadFailure({ job: { error, restart } }: { job: Job<unknown> }) {
  return error ? (
    <Failure error={error} what="the records" needs="Read on the topic" onRetry={restart} />
  ) : null;
}

function LeftOut({ messages = [] }: { messages: string[] | undefined }) {
  return messages.length === 0 ? null : (
    <Notice tone="warn">
      <strong>{formatCount(messages.length, "record is", "records are")} left out.</strong>{" "}
      {messages.at(-1)}
    </Notice>
  );
}

function SearchStatus({ job: { status, progress, cancel } }: { job: Job<RecordPage> }) {
  const isRunning = status === "running";
  return (
    <div class="toolbar read-status">
      <span role="status">
        <strong>
          {isRunning ? "Searching:" : status === "done" ? "Searched" : "Stopped after"}
        </strong>{" "}
        {formatCount(progress?.scannedRecords ?? 0, "record")}{" "}
        <span class="muted">({formatBytes(progress?.scannedBytes ?? 0)} read)</span>
      </span>
      {isRunning && <Progress label="Search" fraction={progress?.fraction} />}
      <div class="push">
        <Button
          small
          kind={isRunning ? undefined : "ghost"}
          onClick={isRunning ? cancel : clearSearch}
        >
          {isRunning ? "Cancel" : "Clear search"}
        </Button>
      </div>
    </div>
  );
}

function NoRecords({
  selection,
  hasOffsets,
  isCancelled,
}: Pick<ResultsProps, "selection" | "hasOffsets"> & { isCancelled: boolean }) {
  if (selection.isSearch) {
    return (
      <Empty icon="search" title={isCancelled ? "No matches so far" : "No matching records"}>
        A record must meet all conditions.
        {!selection.ignoresCase && " Case matters, unless you press Aa."}
      </Empty>
    );
  }
  return (
    <Empty title={hasOffsets ? "No records to show" : "No records"}>
      {selection.start === "offset" || selection.start === "time"
        ? `There are none from this ${selection.start} on.`
        : hasOffsets
          ? "The count above covers all partitions, open and aborted transactions, their markers, and compacted records."
          : "Produce a record, or choose Live to wait for one."}
    </Empty>
  );
}

export function PagedResults({ selection, hasOffsets, revision, panel }: ResultsProps) {
  const { cursor = "" } = useRoute().query;
  const job = useJob(
    (signal) => readPage(selection, cursor, signal),
    [selection, cursor],
    revision,
  );
  const trail = useTrail("cursor", JSON.stringify(selection));
  const isRunning = job.status === "running";
  // A search shows its matches as they are found. Otherwise the last page stays until the next.
  const shown = useRef<RecordPage | undefined>(undefined);
  const isStale = isRunning && !selection.isSearch;
  const page = isStale ? shown.current : job.progress;
  shown.current = page;
  const records = page?.records ?? [];
  const next = isRunning ? undefined : page?.next;
  const [back, forward] = selection.start === "newest" ? ["Newer", "Older"] : ["Older", "Newer"];
  return (
    <>
      <Card>
        {selection.isSearch && <SearchStatus job={job} />}
        <LeftOut messages={page?.tooLarge} />
        <ReplayNotice topic={selection.topic} records={records} />
        {records.length > 0 && (
          <div aria-busy={isStale}>
            <RecordTable records={records} />
          </div>
        )}
        {records.length === 0 && isRunning && <Loading />}
        {records.length === 0 && !isRunning && !job.error && (
          <NoRecords
            hasOffsets={hasOffsets}
            selection={selection}
            isCancelled={job.status === "cancelled"}
          />
        )}
        <ReadFailure job={job} />
        {!isRunning && !job.error && (records.length > 0 || (next ?? trail.back) !== undefined) && (
          <Pager
            previousLabel={trail.knowsPrevious ? back : "First page"}
            nextLabel={job.status === "cancelled" ? "Continue" : forward}
            onPrevious={trail.back}
            onNext={
              next === undefined
                ? undefined
                : next === cursor
                  ? job.restart
                  : () => trail.forward(next)
            }
          >
            {formatCount(records.length, "record")},{" "}
            {selection.start === "newest" ? "newest" : "oldest"} first
          </Pager>
        )}
      </Card>
      {panel(records)}
    </>
  );
}

export function LiveResults({ selection, revision, panel }: ResultsProps) {
  const job = useJob((signal) => follow(selection, signal), [selection], revision);
  // The tail goes on while the view is paused.
  const [paused, setPaused] = useState<{ selection: Selection; tail: Tail }>();
  const isPaused = paused?.selection === selection;
  const tail = job.progress;
  const records = (isPaused ? paused.tail : tail)?.records ?? [];
  return (
    <>
      <Card>
        {!tail && !job.error && <Loading />}
        {tail && !job.error && (
          <div class="toolbar read-status">
            <Badge dot tone={isPaused ? "neutral" : "good"}>
              {isPaused ? "Paused" : "Following"}
            </Badge>
            <span>
              {formatCount(tail.received, "record")} received
              <span class="muted">
                {tail.received > TAIL_KEPT && `, the last ${TAIL_KEPT} shown`}
                {tail.skipped > 0 && `, ${formatNumber(tail.skipped)} skipped to keep up`}
              </span>
            </span>
            <div class="push">
              <Button
                small
                icon={isPaused ? "play" : "pause"}
                onClick={() => setPaused(isPaused ? undefined : { selection, tail })}
              >
                {isPaused ? "Resume" : "Pause"}
              </Button>
            </div>
          </div>
        )}
        {tail?.error && <Notice tone="warn">{tail.error.message} Trying again.</Notice>}
        <LeftOut messages={tail?.tooLarge} />
        <ReadFailure job={job} />
        {records.length > 0 && <RecordTable records={records} />}
        {records.length === 0 && tail && !job.error && (
          <Empty icon="overview" title="Waiting for records">
            New {selection.isSearch && "matching"} records appear here as they are produced.
          </Empty>
        )}
      </Card>
      {panel(records)}
    </>
  );
}
