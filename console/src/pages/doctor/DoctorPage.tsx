// #/doctor has the findings of `ottla doctor`, and #/doctor/CHECK the remedy for one kind.
import "./doctor.css";
import { api } from "../../api/client";
import { Badge } from "../../components/Badge";
import { Button } from "../../components/Button";
import { Card, PageHeader } from "../../components/Layout";
import { Empty, Loaded, Notice } from "../../components/States";
import { formatCount, formatTime } from "../../lib/format";
import { useLoad } from "../../lib/load";
import { href } from "../../lib/router";
import { type Finding, FindingList, TONES } from "./FindingList";
import { Remedy } from "./Remedy";

// A check lists the remote store, which may cost money.
const SUMMARY_POLL_MS = 5 * 60_000;
const PAGE_POLL_MS = 15_000;

interface SyncTime {
  broker: number;
  mean_ms: number;
  busy_percent: number;
}

function SyncTimes({ times }: { times: SyncTime[] }) {
  return (
    <Card title="Sync time in the last 10 minutes">
      <ul class="findings" aria-label="Sync times">
        {times.map(({ broker, mean_ms, busy_percent }) => (
          <li key={broker}>
            <p>
              Broker {broker}: {mean_ms.toFixed(2)} ms. Requests waited for syncs up to{" "}
              {busy_percent.toFixed(0)} % of the time.
            </p>
          </li>
        ))}
      </ul>
    </Card>
  );
}

function Checks() {
  const load = useLoad(
    async (signal) => ({
      ...(await api.get<{ items: Finding[]; sync_times: SyncTime[] }>("/doctor", {}, signal)),
      timeMs: Date.now(),
    }),
    [],
    { pollMs: PAGE_POLL_MS },
  );
  return (
    <>
      <PageHeader
        title="Doctor"
        description={
          <>
            Common problems and their remedies. To test the addresses that a client uses, run{" "}
            <code>ottla doctor</code> on its machine.
          </>
        }
        actions={
          <>
            {load.data && <span class="muted">Checked at {formatTime(load.data.timeMs)}</span>}
            <Button icon="refresh" onClick={load.reload}>
              Check again
            </Button>
          </>
        }
      />
      <Card>
        <Loaded load={load} what="the findings">
          {({ items }) =>
            items.length === 0 && load.error ? (
              <Empty icon="alert" title="The state is unknown" />
            ) : items.length === 0 ? (
              <Empty icon="check" title="No problems found" />
            ) : (
              <FindingList findings={items} />
            )
          }
        </Loaded>
      </Card>
      {load.data?.sync_times[0] && <SyncTimes times={load.data.sync_times} />}
    </>
  );
}

export function DoctorPage({ segments: [check] }: { segments: string[] }) {
  return check === undefined ? <Checks /> : <Remedy check={check} />;
}

/** The errors and warnings, for the overview. They are checked again when `isDegraded` changes. */
export function useFindings(mayCheck: boolean, isDegraded: boolean): Finding[] {
  const { data } = useLoad(
    async (signal) =>
      mayCheck ? (await api.get<{ items: Finding[] }>("/doctor", {}, signal)).items : [],
    // eslint-disable-next-line react-hooks/exhaustive-deps -- the last errors may have ended
    [mayCheck, isDegraded],
    { pollMs: SUMMARY_POLL_MS },
  );
  return data?.filter(({ severity }) => severity !== "skipped") ?? [];
}

/** Backups and mirrors that are set up but do not protect the data. */
export function CopyNotices({ found }: { found: Finding[] }) {
  const shown = found.filter(
    ({ check, problem }) =>
      check === "mirror" || (check === "backup" && !problem.startsWith("There is no backup")),
  );
  return (
    <>
      {shown.map(({ check, problem }) => (
        <Notice key={problem} tone="warn" action={<a href={href(`/${check}s`)}>Details</a>}>
          {problem}
        </Notice>
      ))}
    </>
  );
}

/** A link to the page, if there are findings. */
export function DoctorSummary({ found }: { found: Finding[] }) {
  return found[0] ? (
    <a href={href("/doctor")}>
      <Badge dot tone={TONES[found[0].severity]}>
        {formatCount(found.length, "finding")}
      </Badge>
    </a>
  ) : null;
}
