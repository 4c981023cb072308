// The two ways to list records: page by page, and live.
import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";
import type { Topic } from "../../api/types";
import { Badge } from "../../components/Badge";
import { Button } from "../../components/Button";
import { Card } from "../../components/Layout";
import { Pager } from "../../components/Pager";
import { Progress } from "../../components/Progress";
import { Empty, Failure, ListNotice, Loading, Notice } from "../../components/States";
import { formatBytes, formatCount, formatNumber } from "../../lib/format";
import { type Job, useJob } from "../../lib/job";
import { href, setQuery, useRoute } from "../../lib/router";
import { useTrail } from "../../lib/trail";
import { clearSearch } from "./Filters";
import { ReplayNotice } from "./Origin";
import { readPage, type RecordPage } from "./paging";
import type { StoredRecord } from "./record";
import { RecordTable } from "./RecordTable";
import type { Selection } from "./selection";
import { follow, type Tail, TAIL_KEPT } from "./tail";

const OMISSIONS_SHOWN = 10;

interface ResultsProps {
  selection: Selection;
  /** The reading starts again when this changes. */
  revision: number;
  topic: Topic;
  onChanged: () => void;
  /** Renders the panel of the open record. */
  panel: (listed: StoredRecord[]) => ComponentChildren;
}

function ReadFailure({ job: { error, restart } }: { job: Job<unknown> }) {
  return error ? (
    <Failure error={error} what="the records" needs="Read on the topic" onRetry={restart} />
  ) : null;
}

export function LeftOut({ omissions = [] }: { omissions: string[] | undefined }) {
  const more = omissions.length - OMISSIONS_SHOWN;
  const items = [
    ...omissions.slice(0, OMISSIONS_SHOWN),
    ...(more > 0 ? [`And ${more} more.`] : []),
  ];
  return <ListNotice tone="warn" title="Left out:" items={items} />;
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
  topic,
  isPartial,
}: Pick<ResultsProps, "selection" | "topic"> & { isPartial: boolean }) {
  const hasOffsets = topic.records !== 0;
  if (selection.isSearch) {
    return (
      <Empty icon="search" title={isPartial ? "No matches so far" : "No matching records"}>
        A record must meet all conditions.
        {!selection.ignoresCase && " Case matters, unless you press Aa."}
      </Empty>
    );
  }
  return (
    <Empty title={hasOffsets ? "No records to show" : "No records"}>
      {selection.start === "offset" || selection.start === "time"
        ? selection.to === undefined
          ? `There are none from this ${selection.start} on.`
          : "There are none in this range."
        : hasOffsets
          ? "The count above covers all partitions, open and aborted transactions, their markers, and compacted records."
          : "Produce a record, or choose Live to wait for one."}
    </Empty>
  );
}

export function PagedResults({ selection, topic, revision, onChanged, panel }: ResultsProps) {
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
  const older = page?.older;
  const goBack =
    trail.back ??
    (older === undefined ? undefined : () => setQuery({ from: "", at: "", to: "", cursor: older }));
  const [back, forward] = selection.start === "newest" ? ["Newer", "Older"] : ["Older", "Newer"];
  return (
    <>
      <Card>
        {selection.isSearch && <SearchStatus job={job} />}
        <LeftOut omissions={page?.omissions} />
        <ReplayNotice topic={selection.topic} records={records} onDone={onChanged} />
        {records.length > 0 && (
          <div aria-busy={isStale}>
            <RecordTable records={records} />
          </div>
        )}
        {records.length === 0 && isRunning && <Loading />}
        {records.length === 0 && !isRunning && !job.error && (
          <NoRecords
            topic={topic}
            selection={selection}
            isPartial={job.status === "cancelled" || Boolean(page?.omissions.length)}
          />
        )}
        <ReadFailure job={job} />
        {!isRunning && !job.error && (records.length > 0 || (next ?? goBack) !== undefined) && (
          <Pager
            previousLabel={trail.knowsPrevious || !trail.back ? back : "First page"}
            nextLabel={job.status === "cancelled" ? "Continue" : forward}
            onPrevious={goBack}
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

/** Links to the records that have arrived since the start or the last pause, if some are not listed. */
function Unlisted({ tail, pause }: { tail: Tail; pause: Tail | undefined }) {
  const { path, query } = useRoute();
  const since = pause?.start === tail.start ? pause : undefined;
  const count = tail.received + tail.skipped - (since ? since.received + since.skipped : 0);
  const target = href(path, { ...query, from: "oldest", cursor: since?.cursor ?? tail.start });
  return count <= tail.records.length ? null : (
    <Notice action={<a href={target}>Show all</a>}>
      {formatCount(count - tail.records.length, "older record")} since{" "}
      {since ? "the pause" : "the start"} did not fit in this list.
    </Notice>
  );
}

export function LiveResults({ selection, topic, panel }: ResultsProps) {
  const latest = useRef(topic);
  latest.current = topic;
  const job = useJob((signal) => follow(selection, latest, signal), [selection]);
  // The tail goes on while the view is paused.
  const [lastPause, setPause] = useState<{ selection: Selection; tail: Tail; isOn: boolean }>();
  const paused = lastPause?.selection === selection ? lastPause : undefined;
  const isPaused = paused?.isOn === true;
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
                onClick={() =>
                  setPause(isPaused ? { ...paused, isOn: false } : { selection, tail, isOn: true })
                }
              >
                {isPaused ? "Resume" : "Pause"}
              </Button>
            </div>
          </div>
        )}
        {tail?.error && <Notice tone="warn">{tail.error.message} Trying again.</Notice>}
        {tail?.isRecreated && (
          <Notice tone="warn">The topic was created again. These are its new records.</Notice>
        )}
        {tail && !isPaused && <Unlisted tail={tail} pause={paused?.tail} />}
        <LeftOut omissions={tail?.omissions} />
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
