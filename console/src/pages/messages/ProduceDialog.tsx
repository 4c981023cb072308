// The dialogs that write a single record.
import { useState } from "preact/hooks";
import { toError } from "../../api/client";
import type { Topic } from "../../api/types";
import { ConfirmDialog, FormDialog } from "../../components/Dialog";
import { Segmented, TextArea, TextField } from "../../components/Fields";
import { type Pair, PairsField } from "../../components/PairsField";
import { PartitionSelect } from "../../components/PartitionSelect";
import { Notice } from "../../components/States";
import { toast } from "../../components/Toasts";
import { type KeyValue, payloadOf, placeOf, produce, type StoredRecord } from "./record";
import { previewOf } from "./render";

const FORMATS = [
  { value: "text", label: "Text" },
  { value: "json", label: "JSON" },
  { value: "schema", label: "Schema" },
  { value: "base64", label: "Base64" },
  { value: "tombstone", label: "Tombstone" },
] as const;
type Format = (typeof FORMATS)[number]["value"];

export interface RecordDialogProps {
  topic: Topic;
  record: StoredRecord;
  onChanged: () => void;
  onClose: () => void;
}

/** Whether the form's one-line fields can hold the record's key and headers unchanged. */
export function isEditable({ key, headers }: StoredRecord): boolean {
  const fits = (text: KeyValue["key"]) => typeof text === "string" && !/[\r\n]/.test(text);
  return (
    (key === null || (key !== "" && fits(key))) &&
    headers.every((one) => fits(one.key) && fits(one.value))
  );
}

/** JSON is checked but sent as it was typed, so that its numbers stay exact. */
function valueOf(format: Format, text: string): KeyValue {
  if (format === "json") {
    try {
      JSON.parse(text);
    } catch (error) {
      throw new Error(`The value is not valid JSON: ${toError(error).message}`, { cause: error });
    }
  }
  return format === "base64"
    ? { value_base64: text.replace(/\s/g, "") }
    : { value: format === "tombstone" ? null : text };
}

/** `record` fills the form. */
export function ProduceDialog(
  props: Omit<RecordDialogProps, "record"> & { record?: StoredRecord },
) {
  const { topic, record, onChanged, onClose } = props;
  const [key, setKey] = useState(record?.key ?? "");
  const [partition, setPartition] = useState(String(record?.partition ?? ""));
  const [value, setValue] = useState(record?.value ?? record?.value_base64 ?? "");
  const [format, setFormat] = useState<Format>(
    record?.value === null ? "tombstone" : record?.value_base64 ? "base64" : "text",
  );
  const [subject, setSubject] = useState(`${topic.name}-value`);
  const [headers, setHeaders] = useState<Pair[]>(
    record?.headers.map((one) => ({ key: one.key ?? "", value: one.value ?? "" })) ?? [],
  );

  const send = async () => {
    const receipts = await produce(
      topic.name,
      [
        {
          key: key === "" ? null : key,
          partition: partition === "" ? undefined : Number(partition),
          headers,
          ...valueOf(format, value),
        },
      ],
      format === "schema" ? subject : undefined,
    );
    toast(`Produced to ${placeOf(receipts)}.`);
    onChanged();
  };

  return (
    <FormDialog
      title={`Produce to ${topic.name}`}
      wide
      submitLabel="Produce"
      onSubmit={send}
      onClose={onClose}
    >
      <div class="field-row">
        <TextField
          label="Key"
          placeholder="No key"
          required={format === "tombstone"}
          value={key}
          onChange={setKey}
        />
        <PartitionSelect
          topic={topic}
          anyLabel="Chosen by the key"
          value={partition}
          onChange={setPartition}
        />
      </div>
      <div class="field">
        <div class="row value-heading">
          <span class="field-label">Value</span>
          <Segmented label="Format" options={FORMATS} value={format} onChange={setFormat} />
        </div>
        {format === "tombstone" ? (
          <Notice>A tombstone has a null value. In a compacted topic, it deletes its key.</Notice>
        ) : (
          <TextArea label="Value" hideLabel rows={10} value={value} onChange={setValue} />
        )}
      </div>
      {format === "schema" && (
        <TextField
          label="Subject"
          hint="The JSON is encoded with its latest version."
          required
          value={subject}
          onChange={setSubject}
        />
      )}
      <PairsField noun="Header" pairs={headers} onChange={setHeaders} />
    </FormDialog>
  );
}

export function TombstoneDialog({ topic, record, onChanged, onClose }: RecordDialogProps) {
  const { key, key_base64, partition } = record;
  const send = async () => {
    const receipts = await produce(topic.name, [{ key, key_base64, partition, value: null }]);
    toast(`Produced a tombstone to ${placeOf(receipts)}.`);
    onChanged();
  };
  return (
    <ConfirmDialog
      title="Produce a tombstone"
      submitLabel="Produce tombstone"
      onSubmit={send}
      onClose={onClose}
    >
      <p>
        This writes a null value for the following key to partition {partition}. In a compacted
        topic, the key's earlier records are then deleted.
      </p>
      <pre class="payload">{previewOf(payloadOf(record, "key") ?? "")}</pre>
    </ConfirmDialog>
  );
}
