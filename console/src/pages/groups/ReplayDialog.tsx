// Replays dead letters. A request does bounded work, so the dialog repeats it until it is complete.
import { useEffect, useRef, useState } from "preact/hooks";
import { api } from "../../api/client";
import { FormDialog } from "../../components/Dialog";
import { Checkbox, TextField } from "../../components/Fields";
import { Preview, usePreview } from "../../components/Preview";
import { Progress } from "../../components/Progress";
import { Notice } from "../../components/States";
import { toast } from "../../components/Toasts";
import { formatCount, formatNumber } from "../../lib/format";
import { path } from "../../lib/query";

interface Outcome {
  replayed: number;
  copies: number;
  skipped: number;
  complete: boolean;
}

function Forecast({ outcome: { replayed, copies, skipped, complete } }: { outcome: Outcome }) {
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
        ` ${formatCount(skipped, "dead letter")} without an original or a copy will be skipped.`}
    </Notice>
  );
}

interface ReplayDialogProps {
  groupId: string;
  /** The dead-letter topic. */
  topic: string;
  onClose: () => void;
}

export function ReplayDialog({ groupId, topic, onClose }: ReplayDialogProps) {
  const [target, setTarget] = useState("");
  const [again, setAgain] = useState(false);
  const [replayed, setReplayed] = useState<number>();
  const isOpen = useRef(true);
  useEffect(() => () => void (isOpen.current = false), []);
  const endpoint = path`/topics/${topic}/replay`;
  const request = { group: groupId, target: target.trim() || undefined };
  const preview = usePreview<Outcome>(endpoint, { ...request, again });
  const forecast = preview.loading ? undefined : preview.data;

  // Closing the dialog ends the replay after the current request; the next one continues there.
  const replay = async () => {
    const total = { replayed: 0, skipped: 0 };
    // Records that fail again come back as new dead letters, so the end may never be reached.
    const planned = forecast?.complete ? forecast.replayed : Infinity;
    let outcome: Outcome | undefined;
    setReplayed(0);
    try {
      do {
        outcome = await api.post<Outcome>(endpoint, { ...request, again: again && !outcome });
        total.replayed += outcome.replayed;
        total.skipped += outcome.skipped;
        setReplayed(total.replayed);
      } while (!outcome.complete && total.replayed < planned && isOpen.current);
    } catch (error) {
      // A retry must not start at the beginning once more.
      setAgain(again && total.replayed === 0);
      preview.reload();
      throw error;
    } finally {
      setReplayed(undefined);
    }
    const skipped = total.skipped > 0 ? ` and skipped ${formatNumber(total.skipped)}` : "";
    const rest = outcome.complete ? "" : " More may be waiting.";
    toast(`Replayed ${formatCount(total.replayed, "record")}${skipped}.${rest}`);
  };

  const isRunning = replayed !== undefined;
  return (
    <FormDialog
      title="Replay dead letters"
      submitLabel="Replay"
      canSubmit={forecast !== undefined && (forecast.replayed > 0 || !forecast.complete)}
      onSubmit={replay}
      onClose={onClose}
    >
      <p>
        The records are produced again, so <strong>every group that reads their topic</strong> gets
        them.
      </p>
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
