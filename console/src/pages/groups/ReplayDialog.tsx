// Replays dead letters. A request does bounded work, so the dialog repeats it until it is complete.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { api } from "../../api/client";
import { FormDialog } from "../../components/Dialog";
import { Checkbox, TextField } from "../../components/Fields";
import { Name } from "../../components/Layout";
import { Preview, usePreview } from "../../components/Preview";
import { Progress } from "../../components/Progress";
import { Notice } from "../../components/States";
import { type Column, Table } from "../../components/Table";
import { toast } from "../../components/Toasts";
import { formatCount, formatNumber, UNKNOWN } from "../../lib/format";
import { path } from "../../lib/query";

interface Kind {
  source: string | null;
  group?: string | null;
  reason?: string | null;
  count: number;
}

interface Kinds {
  items: Kind[];
  unlisted: number;
}

interface Outcome {
  replayed: number;
  copies: number;
  skipped: number;
  replayed_before: number;
  need_source: number;
  behind_transaction: number;
  compacted: string | null;
  sources: Kinds;
  reasons: Kinds;
  /** Where this replay ends, so that records which fail again wait for the next. */
  until: string | null;
  complete: boolean;
}

const COLUMNS: Column<Kind>[] = [
  { title: "Source", cell: ({ source }) => <Name text={source ?? UNKNOWN} /> },
  { title: "Group", cell: ({ group }) => <Name text={group ?? UNKNOWN} /> },
  { title: "Reason", kind: "wide", cell: ({ reason }) => <Name text={reason ?? UNKNOWN} /> },
  { title: "Count", kind: "number", cell: ({ count }) => formatNumber(count) },
];

function Counts({ outcome }: { outcome: Outcome }) {
  const { replayed, copies, skipped, need_source, complete } = outcome;
  if (need_source > 0) {
    return (
      <Notice tone="warn">
        <strong>Name the source topic or a target.</strong> The source in an application's dead
        letter can be forged, so check it first.
      </Notice>
    );
  }
  if (replayed === 0 && skipped === 0 && complete) {
    return <Notice>No dead letters are waiting for a replay.</Notice>;
  }
  return (
    <Notice tone={skipped > 0 ? "warn" : "accent"}>
      <strong>
        {!complete && "At least "}
        {formatCount(replayed, "record")} will be replayed.
      </strong>
      {copies > 0 && ` For ${formatNumber(copies)}, the dead letter's copy replaces the original.`}
      {skipped > 0 &&
        ` ${formatCount(skipped, "dead letter")} without a source, an original or a copy will be skipped.`}
    </Notice>
  );
}

function Forecast({ outcome }: { outcome: Outcome }) {
  const { compacted, behind_transaction, replayed_before, reasons } = outcome;
  return (
    <>
      <Counts outcome={outcome} />
      {replayed_before > 0 && (
        <Notice>
          {formatCount(replayed_before, "dead letter was", "dead letters were")} replayed before.
        </Notice>
      )}
      {compacted !== null && (
        <Notice tone="warn">
          {compacted} is compacted: a replayed record replaces newer values of its key.
        </Notice>
      )}
      {behind_transaction > 0 && (
        <Notice tone="warn">
          An open transaction hides {formatCount(behind_transaction, "offset")}.
        </Notice>
      )}
      {reasons.items.length > 0 && (
        <Table
          label="Reasons"
          columns={COLUMNS}
          rows={reasons.items}
          rowKey={({ source, group, reason }) => JSON.stringify([source, group, reason])}
        />
      )}
      {reasons.unlisted > 0 && (
        <p class="field-hint">{formatNumber(reasons.unlisted)} more have other reasons.</p>
      )}
    </>
  );
}

function sourcesHint(outcome: Outcome | undefined): string | undefined {
  const named = outcome?.sources.items.filter(({ source }) => source !== null) ?? [];
  const list = named.map(({ source, count }) => `${source} (${formatNumber(count)})`).join(", ");
  return list ? `The dead letters name ${list}.` : undefined;
}

interface ReplayDialogProps {
  /** Only the dead letters of this group. */
  groupId?: string;
  /** Only this one, as PARTITION:OFFSET. */
  record?: string;
  /** The dead-letter topic. */
  topic: string;
  onDone: () => void;
  onClose: () => void;
}

export function ReplayDialog({ groupId, record, topic, onDone, onClose }: ReplayDialogProps) {
  const [source, setSource] = useState("");
  const [target, setTarget] = useState("");
  const [again, setAgain] = useState(false);
  const [replayed, setReplayed] = useState<number>();
  const isOpen = useRef(true);
  useLayoutEffect(() => () => void (isOpen.current = false), []);
  const endpoint = path`/topics/${topic}/replay`;
  const request = {
    group: groupId,
    record,
    source: source.trim() || undefined,
    target: target.trim() || undefined,
  };
  const preview = usePreview<Outcome>(endpoint, { ...request, again });
  const forecast = preview.loading ? undefined : preview.data;

  // Closing the dialog ends the replay after the current request; the next one continues there.
  const replay = async () => {
    const total = { replayed: 0, skipped: 0 };
    let outcome: Outcome | undefined;
    setReplayed(0);
    try {
      do {
        outcome = await api.post<Outcome>(endpoint, {
          ...request,
          again: again && !outcome,
          until: outcome?.until ?? undefined,
        });
        total.replayed += outcome.replayed;
        total.skipped += outcome.skipped;
        setReplayed(total.replayed);
      } while (!outcome.complete && isOpen.current);
    } catch (error) {
      // A retry must not start at the beginning once more.
      setAgain(again && total.replayed === 0);
      preview.reload();
      throw error;
    } finally {
      setReplayed(undefined);
      onDone();
    }
    const skipped = total.skipped > 0 ? ` and skipped ${formatNumber(total.skipped)}` : "";
    const rest = outcome.complete ? "" : " More may be waiting.";
    toast(`Replayed ${formatCount(total.replayed, "record")}${skipped}.${rest}`);
  };

  const isRunning = replayed !== undefined;
  return (
    <FormDialog
      title={record === undefined ? "Replay dead letters" : "Replay this dead letter"}
      submitLabel="Replay"
      canSubmit={forecast?.need_source === 0 && (forecast.replayed > 0 || !forecast.complete)}
      onSubmit={replay}
      onClose={onClose}
    >
      <p>
        The records are produced again, so <strong>every group that reads their topic</strong> gets
        them.
      </p>
      {groupId === undefined && (
        <TextField
          label="Source topic"
          hint={sourcesHint(preview.data)}
          disabled={isRunning}
          value={source}
          onChange={setSource}
        />
      )}
      <TextField
        label="Target topic"
        placeholder="The topic that each record came from"
        disabled={isRunning}
        value={target}
        onChange={setTarget}
      />
      <Checkbox
        label="Include dead letters that were replayed before"
        disabled={isRunning}
        value={again}
        onChange={setAgain}
      />
      {isRunning ? (
        <div class="field" role="status">
          <Progress
            label="Replay"
            fraction={forecast?.complete ? replayed / forecast.replayed : undefined}
          />
          <span class="field-hint">{formatCount(replayed, "record")} replayed</span>
        </div>
      ) : (
        <Preview load={preview}>{(outcome) => <Forecast outcome={outcome} />}</Preview>
      )}
    </FormDialog>
  );
}
