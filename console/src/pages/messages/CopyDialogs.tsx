// The dialogs that copy one record, or all selected ones, to a topic.
import { useState } from "preact/hooks";
import { api } from "../../api/client";
import type { Page, TopicSummary } from "../../api/types";
import { FormDialog } from "../../components/Dialog";
import { Checkbox, TextField } from "../../components/Fields";
import { Notice } from "../../components/States";
import { toast } from "../../components/Toasts";
import { useJob } from "../../lib/job";
import { useApi } from "../../lib/load";
import { path } from "../../lib/query";
import type { RecordDialogProps } from "./ProduceDialog";
import { placeOf, produce } from "./record";
import type { Selection } from "./selection";
import { copyOf, type CopyOptions, copyRecords } from "./transfer";
import { scopeOf, TransferProgress } from "./TransferProgress";

const SUGGESTIONS = 20;
const DEFAULTS: CopyOptions = { target: "", keepsPartition: false, keepsTimestamp: false };

interface CopyFieldsProps {
  options: CopyOptions;
  onChange: (options: CopyOptions) => void;
}

function CopyFields({ options, onChange }: CopyFieldsProps) {
  const topics = useApi<Page<TopicSummary>>("/topics", {
    query: { search: options.target, limit: SUGGESTIONS },
    keepPrevious: true,
  });
  return (
    <>
      <TextField
        label="Target topic"
        required
        suggestions={topics.data?.items.map(({ name }) => name) ?? []}
        value={options.target}
        onChange={(target) => onChange({ ...options, target })}
      />
      <Checkbox
        label="Keep the partition"
        hint="Otherwise the key chooses it."
        value={options.keepsPartition}
        onChange={(keepsPartition) => onChange({ ...options, keepsPartition })}
      />
      <Checkbox
        label="Keep the timestamp"
        hint="The target's retention then counts from the original time."
        value={options.keepsTimestamp}
        onChange={(keepsTimestamp) => onChange({ ...options, keepsTimestamp })}
      />
    </>
  );
}

export function CopyRecordDialog({ topic, record, onChanged, onClose }: RecordDialogProps) {
  const [options, setOptions] = useState(DEFAULTS);
  const copy = async () => {
    const receipts = await produce(options.target, [copyOf(record, options)]);
    toast(`Copied to ${options.target}, ${placeOf(receipts)}.`);
    if (options.target === topic.name) {
      onChanged();
    }
  };
  return (
    <FormDialog title="Copy record" submitLabel="Copy" onSubmit={copy} onClose={onClose}>
      <CopyFields options={options} onChange={setOptions} />
    </FormDialog>
  );
}

interface CopyAllDialogProps {
  selection: Selection;
  onClose: () => void;
}

function Copying({ selection, options, onClose }: CopyAllDialogProps & { options: CopyOptions }) {
  const job = useJob((signal) => copyRecords(selection, options, signal), [selection, options]);
  return (
    <TransferProgress title={`Copy to ${options.target}`} job={job} onClose={onClose}>
      {job.status === "cancelled" && (
        <Notice>A batch that was in flight may also have been written.</Notice>
      )}
    </TransferProgress>
  );
}

export function CopyAllDialog({ selection, onClose }: CopyAllDialogProps) {
  const [options, setOptions] = useState(DEFAULTS);
  const [isStarted, setIsStarted] = useState(false);
  if (isStarted) {
    return <Copying selection={selection} options={options} onClose={onClose} />;
  }
  // The check keeps the form open when the target does not exist.
  const start = async () => {
    await api.get(path`/topics/${options.target}`);
    setIsStarted(true);
  };
  return (
    <FormDialog
      title="Copy records"
      submitLabel="Copy"
      staysOpen
      onSubmit={start}
      onClose={onClose}
    >
      <p>This copies {scopeOf(selection)}. Keep the dialog open until it is done.</p>
      <CopyFields options={options} onChange={setOptions} />
      {options.target === selection.topic && (
        <Notice tone="warn">This is the same topic, so it will have these records twice.</Notice>
      )}
    </FormDialog>
  );
}
