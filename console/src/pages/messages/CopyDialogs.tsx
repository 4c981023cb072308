// The dialogs that copy one record, or all selected ones, to a topic.
import { useState } from "preact/hooks";
import { api } from "../../api/client";
import type { Page, TopicSummary } from "../../api/types";
import { FormDialog } from "../../components/Dialog";
import { Checkbox, Select, TextField } from "../../components/Fields";
import { Notice } from "../../components/States";
import { toast } from "../../components/Toasts";
import { useApi } from "../../lib/load";
import { path } from "../../lib/query";
import type { RecordDialogProps } from "./ProduceDialog";
import type { Selection } from "./selection";
import { Copy, type CopyOptions, copyPage } from "./transfer";
import { nameOf, WriteProgress } from "./TransferProgress";

const SUGGESTIONS = 20;
const DEFAULTS: CopyOptions = { target: "", keep_timestamps: false };
const PLACEMENTS = [
  { value: "", label: "The same, if both topics have the same count" },
  { value: "true", label: "The same" },
  { value: "false", label: "Chosen by the key" },
];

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
      <Select
        label="Target partition"
        options={PLACEMENTS}
        value={String(options.keep_partitions ?? "")}
        onChange={(text) =>
          onChange({ ...options, keep_partitions: text ? text === "true" : undefined })
        }
      />
      <Checkbox
        label="Keep the timestamp"
        hint="The target's retention then counts from the original time."
        value={options.keep_timestamps}
        onChange={(keep_timestamps) => onChange({ ...options, keep_timestamps })}
      />
    </>
  );
}

export function CopyRecordDialog({ topic, record, onChanged, onClose }: RecordDialogProps) {
  const [options, setOptions] = useState(DEFAULTS);
  const copy = async () => {
    const { partition, offset } = record;
    const query = {
      partition,
      offset,
      until: `${partition}:${offset + 1}`,
      isolation: "read_uncommitted",
    };
    const { copied, rejected, stopped_at } = await copyPage(topic.name, query, options);
    if (copied === 0) {
      throw new Error((rejected[0] ?? stopped_at)?.error.message ?? "The record no longer exists.");
    }
    toast(`Copied to ${options.target}.`);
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

export function CopyAllDialog({ selection, onClose }: CopyAllDialogProps) {
  const [options, setOptions] = useState(DEFAULTS);
  const [copy, setCopy] = useState<Copy>();
  if (copy) {
    return <WriteProgress title={`Copy to ${options.target}`} writer={copy} onClose={onClose} />;
  }
  // The check keeps the form open when the target does not exist.
  const start = async () => {
    await api.get(path`/topics/${options.target}`);
    setCopy(new Copy(selection, options));
  };
  return (
    <FormDialog
      title="Copy records"
      submitLabel="Copy"
      staysOpen
      onSubmit={start}
      onClose={onClose}
    >
      <p>This copies {nameOf(selection)}. Keep the dialog open until it is done.</p>
      <CopyFields options={options} onChange={setOptions} />
      {options.target === selection.topic && (
        <Notice tone="warn">This is the same topic, so it will have these records twice.</Notice>
      )}
    </FormDialog>
  );
}
