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
import { toBase64, utf8 } from "../../lib/bytes";
import { type KeyValue, payloadOf, produce, type StoredRecord } from "./record";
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

const isOneLine = (text: KeyValue["key"]) => typeof text === "string" && !/\p{Cc}/u.test(text);

/** Whether the form's one-line fields can hold the record's headers unchanged. */
export function isEditable({ headers }: StoredRecord): boolean {
  return headers.every((one) => isOneLine(one.key) && isOneLine(one.value));
}

/** How the form shows a value. A text area has only one kind of line break. */
function draftOf(record: StoredRecord | undefined): {
  format: Format;
  text: string;
  lineBreak?: string;
} {
  const { value = "", value_base64, value_decoded } = record ?? {};
  if (value_decoded?.schema_id !== undefined && value_decoded.json !== undefined) {
    return { format: "schema", text: value_decoded.json };
  }
  if (value === null) {
    return { format: "tombstone", text: "" };
  }
  const lineBreak = value.includes("\r\n") ? "\r\n" : "\n";
  const lines = value.split(lineBreak);
  return value_base64 === undefined && lines.every((line) => isOneLine(line.replaceAll("\t", "")))
    ? { format: "text", text: lines.join("\n"), lineBreak }
    : { format: "base64", text: value_base64 ?? toBase64(utf8(value)) };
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
  const [original] = useState(() => draftOf(record));
  const keepsKey = record && record.key !== null && (record.key === "" || !isOneLine(record.key));
  const [key, setKey] = useState(keepsKey ? "" : (record?.key ?? ""));
  const [partition, setPartition] = useState(String(record?.partition ?? ""));
  const [value, setValue] = useState(original.text);
  const [format, setFormat] = useState(original.format);
  const [subject, setSubject] = useState(`${topic.name}-value`);
  const [headers, setHeaders] = useState<Pair[]>(
    record?.headers.map((one) => ({ key: one.key ?? "", value: one.value ?? "" })) ?? [],
  );

  const send = async () => {
    const keepsValue = record && format === original.format && value === original.text;
    const place = await produce(
      topic.name,
      {
        ...(keepsKey ? { key: record.key, key_base64: record.key_base64 } : { key: key || null }),
        partition: partition === "" ? undefined : Number(partition),
        headers,
        ...(keepsValue
          ? { value: record.value, value_base64: record.value_base64 }
          : valueOf(format, value.replaceAll("\n", original.lineBreak ?? "\n"))),
      },
      format === "schema" && !keepsValue ? subject : undefined,
    );
    toast(`Produced to ${place}.`);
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
          placeholder={keepsKey ? "The bytes of the original" : "No key"}
          disabled={keepsKey}
          required={format === "tombstone"}
          value={key}
          onChange={setKey}
        />
        <PartitionSelect
          topic={topic}
          anyLabel={format === "tombstone" ? "Wherever the key is" : "Chosen by the key"}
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
    const place = await produce(topic.name, { key, key_base64, partition, value: null });
    toast(`Produced a tombstone to ${place}.`);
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
