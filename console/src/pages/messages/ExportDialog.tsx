import { useState } from "preact/hooks";
import { Button } from "../../components/Button";
import { Dialog } from "../../components/Dialog";
import { Select } from "../../components/Fields";
import { download } from "../../lib/download";
import { formatBytes } from "../../lib/format";
import { useJob } from "../../lib/job";
import type { Selection } from "./selection";
import { type Export, exportRecords, FILE_MAX_BYTES } from "./transfer";
import { nameOf, TransferProgress } from "./TransferProgress";

const TITLE = "Export records";

const FORMATS = [
  { value: "jsonl", label: "JSON Lines" },
  { value: "csv", label: "CSV" },
] as const;
type Format = (typeof FORMATS)[number]["value"];

const HINTS = {
  jsonl: "One record on each line, with all its bytes.",
  csv: "For spreadsheets. A text that looks like a formula gets an apostrophe in front.",
};

interface ExportDialogProps {
  selection: Selection;
  onClose: () => void;
}

function Exporting({ selection, format, onClose }: ExportDialogProps & { format: Format }) {
  const name = `${selection.topic}.${format}`;
  const job = useJob(
    async function* (signal) {
      let last: Export | undefined;
      for await (last of exportRecords(selection, format, signal)) {
        yield last;
      }
      if (last) {
        download(name, last.parts);
      }
    },
    [selection, format, name],
  );
  const { status, progress } = job;
  return (
    <TransferProgress
      title={TITLE}
      job={job}
      onClose={onClose}
      action={
        progress &&
        status !== "done" && (
          <Button icon="download" onClick={() => download(name, progress.parts)}>
            Save this part
          </Button>
        )
      }
    />
  );
}

export function ExportDialog({ selection, onClose }: ExportDialogProps) {
  const [format, setFormat] = useState<Format>("jsonl");
  const [isStarted, setIsStarted] = useState(false);
  if (isStarted) {
    return <Exporting selection={selection} format={format} onClose={onClose} />;
  }
  return (
    <Dialog
      title={TITLE}
      onClose={onClose}
      footer={
        <>
          <Button onClick={onClose}>Cancel</Button>
          <Button kind="primary" onClick={() => setIsStarted(true)}>
            Export
          </Button>
        </>
      }
    >
      <p>
        This saves {nameOf(selection)} in a file of up to {formatBytes(FILE_MAX_BYTES)}.
      </p>
      <Select
        label="Format"
        hint={HINTS[format]}
        options={FORMATS}
        value={format}
        onChange={setFormat}
      />
    </Dialog>
  );
}
