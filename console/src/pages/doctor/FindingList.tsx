// Findings with their subjects and remedies, for the doctor and the overview.
import { Badge } from "../../components/Badge";
import { formatRelative, formatTime, formatWords } from "../../lib/format";
import { path } from "../../lib/query";
import { href } from "../../lib/router";

export const TONES = { error: "bad", warning: "warn", skipped: "neutral" } as const;

export interface Finding {
  severity: keyof typeof TONES;
  check: string;
  brokers: number[];
  problem: string;
  remedy: string;
  /** Only a live finding has these. */
  subject: string | null;
  since_ms: number | null;
  transactional_id: string | null;
  topic: string | null;
  group: string | null;
}

/** The page that has more on all findings of a check. */
const PAGES: Record<string, [label: string, path: string]> = {
  flood: ["Clients", "/clients"],
  throttle: ["Clients", "/clients"],
  client: ["Client errors", "/clients/errors"],
  mirror: ["Mirrors", "/mirrors"],
  backup: ["Backups", "/backups"],
};

function Links({ check, transactional_id, topic, group, brokers }: Finding) {
  const page = PAGES[check];
  return (
    <>
      {group !== null && (
        <a href={href(path`/groups/${group}`)}>{check === "queue" ? "Queue" : "Group"}</a>
      )}
      {topic !== null && <a href={href(path`/topics/${topic}`)}>Topic</a>}
      {transactional_id !== null && (
        <a href={href(path`/transactions/${transactional_id}`)}>Transaction</a>
      )}
      {page && <a href={href(page[1])}>{page[0]}</a>}
      {group === null &&
        brokers.map((id) => (
          <a key={id} href={href(`/cluster/brokers/${id}`)}>
            Broker {id}
          </a>
        ))}
    </>
  );
}

function Item(finding: Finding) {
  const { severity, check, problem, remedy, since_ms } = finding;
  return (
    <li>
      <div class="row">
        <Badge dot tone={TONES[severity]}>
          {formatWords(severity)}
        </Badge>
        <h3>{formatWords(check)}</h3>
        <Links {...finding} />
        {since_ms !== null && (
          <span class="muted" title={formatTime(since_ms)}>
            Began {formatRelative(since_ms)}
          </span>
        )}
      </div>
      <p>{problem}</p>
      <p class="muted">
        Remedy: {remedy.replace(/ See docs\/\S+$/, "")}{" "}
        <a href={href(path`/doctor/${check}`)}>More on this finding</a>
      </p>
    </li>
  );
}

export function FindingList({ findings }: { findings: Finding[] }) {
  return (
    <ul class="findings" aria-label="Findings">
      {findings.map((finding) => (
        <Item key={finding.severity + finding.problem} {...finding} />
      ))}
    </ul>
  );
}
