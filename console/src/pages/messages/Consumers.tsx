// The groups and clients that consumed a record, from the consumption archive.
import { api } from "../../api/client";
import { Button } from "../../components/Button";
import { formatTime } from "../../lib/format";
import { useLoad } from "../../lib/load";
import { path } from "../../lib/query";
import { href } from "../../lib/router";

const SHOWN_MAX = 200;

interface Consumption {
  timestamp: number;
  group: string | null;
  action: string;
  cause?: string;
  first_offset: number | null;
  client_id: string | null;
  user: string | null;
  address: string | null;
}

interface Trace {
  enabled: boolean | null;
  items: Consumption[];
  next: number | null;
}

export interface Place {
  topic: string;
  partition: number;
  offset: number;
}

async function fetchTrace({ topic, ...query }: Place, signal: AbortSignal): Promise<Trace> {
  const target = path`/topics/${topic}/trace`;
  let trace = await api.get<Trace>(target, query, signal);
  while (trace.next !== null && trace.items.length <= SHOWN_MAX) {
    const page = await api.get<Trace>(target, { ...query, cursor: trace.next }, signal);
    trace = { ...page, items: [...trace.items, ...page.items] };
  }
  return trace;
}

function summaryOf({ enabled, items }: Trace): string {
  if (enabled === false) {
    return "needs ottla.consumption.archive.enable";
  }
  if (items.length === 0) {
    return "no commit or acknowledgement";
  }
  return items.length > SHOWN_MAX ? `the first ${SHOWN_MAX}` : "";
}

function Item({ event }: { event: Consumption }) {
  const { group, action, timestamp, client_id, user, address } = event;
  return (
    <li>
      {group !== null && <a href={href(path`/groups/${group}`)}>{group}</a>} {action} at{" "}
      {formatTime(timestamp)}
      <div class="muted">
        {[event.cause, client_id, user, address].filter(Boolean).join(", ") || "unknown client"}
        {event.first_offset === null &&
          ". This is the group's first commit, so it may have started after this record."}
      </div>
    </li>
  );
}

export function Consumers({ topic, partition, offset }: Place) {
  const { data, error, reload } = useLoad(
    (signal) => fetchTrace({ topic, partition, offset }, signal),
    [topic, partition, offset],
  );
  return (
    <section class="record-part" aria-label="Consumed by">
      <header class="row">
        <h3>Consumed by</h3>
        <span class="muted">{error?.message ?? (data ? summaryOf(data) : "searching…")}</span>
        {data?.enabled !== false && (
          <Button kind="ghost" small icon="refresh" label="Trace again" onClick={reload} />
        )}
      </header>
      <ul class="record-consumers">
        {data?.items.slice(0, SHOWN_MAX).map((event) => (
          <Item event={event} />
        ))}
      </ul>
    </section>
  );
}
