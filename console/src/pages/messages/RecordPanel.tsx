// One record in full, with what can be done with it.
import { useMemo, useState } from "preact/hooks";
import { api, ApiError } from "../../api/client";
import type { Topic } from "../../api/types";
import { Button } from "../../components/Button";
import { CopyButton } from "../../components/CopyButton";
import { DialogButton } from "../../components/DialogButton";
import { Facts } from "../../components/Layout";
import { Loaded } from "../../components/States";
import { formatRelative, formatTime } from "../../lib/format";
import { useKeys } from "../../lib/keys";
import { useLoad } from "../../lib/load";
import { path } from "../../lib/query";
import { href, setQuery } from "../../lib/router";
import { whyForbidden } from "../topics/marks";
import { Consumers } from "./Consumers";
import { CopyRecordDialog } from "./CopyDialogs";
import { guessOf } from "./guess";
import { Origin } from "./Origin";
import { PayloadView } from "./PayloadView";
import { isEditable, ProduceDialog, TombstoneDialog } from "./ProduceDialog";
import { type ReadResult, recordsPath } from "./reading";
import { idOf, type KeyValue, payloadOf, type StoredRecord } from "./record";
import { hexOf, withVisibleControls } from "./render";
import { Writers } from "./Writers";

const HEADERS_SHOWN_MAX = 200;

async function fetchRecord(topic: string, id: string, signal: AbortSignal): Promise<StoredRecord> {
  const [partition, offset] = id.split(":");
  const query = {
    partition,
    offset,
    limit: 1,
    decode: true,
    replayed: true,
    isolation: "read_uncommitted",
  };
  const [record] = (await api.get<ReadResult>(recordsPath(topic), query, signal)).items;
  if (!record || idOf(record) !== id) {
    throw new ApiError(404, "NOT_FOUND", "It may have been deleted or compacted away.");
  }
  return record;
}

function HeaderPart({ header, part }: { header: KeyValue; part: "key" | "value" }) {
  const payload = payloadOf(header, part);
  if (payload === null) {
    return <span class="muted">null</span>;
  }
  return <>{typeof payload === "string" ? withVisibleControls(payload) : `0x ${hexOf(payload)}`}</>;
}

function Headers({ headers }: { headers: KeyValue[] }) {
  return (
    <section class="record-part" aria-label="Headers">
      <header class="row">
        <h3>Headers</h3>
        <span class="muted">
          {headers.length > HEADERS_SHOWN_MAX && `the first ${HEADERS_SHOWN_MAX} of `}
          {headers.length || "none"}
        </span>
      </header>
      {headers.length > 0 && (
        <dl class="payload record-headers mono">
          {headers.slice(0, HEADERS_SHOWN_MAX).map((header) => (
            <>
              <dt class="json-key">
                <HeaderPart header={header} part="key" />
              </dt>
              <dd>
                <HeaderPart header={header} part="value" />
              </dd>
            </>
          ))}
        </dl>
      )}
    </section>
  );
}

function Part({
  topic,
  record,
  part,
}: {
  topic: string;
  record: StoredRecord;
  part: "key" | "value";
}) {
  const payload = useMemo(() => payloadOf(record, part), [record, part]);
  if (payload !== null) {
    const fileName = `${topic}-${record.partition}-${record.offset}`;
    return (
      <PayloadView
        guess={guessOf(topic, record, part)}
        part={part}
        payload={payload}
        decoded={record[`${part}_decoded`]}
        fileName={fileName}
      />
    );
  }
  return (
    <header class="row">
      <h3>{part === "key" ? "Key" : "Value"}</h3>
      <span class="muted">{part === "key" ? "null" : "null (a tombstone)"}</span>
    </header>
  );
}

interface DetailsProps {
  topic: Topic;
  record: StoredRecord;
  onChanged: () => void;
}

function Details({ topic, record, onChanged }: DetailsProps) {
  const shared = { topic, record, onChanged };
  return (
    <>
      <div class="record-actions row">
        <DialogButton
          needs={["WRITE", "TOPIC", topic.name]}
          small
          icon="edit"
          disabled={
            whyForbidden(topic, "WRITE") ??
            (!isEditable(record) && "The form cannot hold this record's headers.")
          }
          dialog={(close) => <ProduceDialog {...shared} onClose={close} />}
        >
          Edit as new
        </DialogButton>
        <DialogButton
          needs={["WRITE", "TOPIC"]}
          small
          icon="copy"
          dialog={(close) => <CopyRecordDialog {...shared} onClose={close} />}
        >
          Copy to topic
        </DialogButton>
        <DialogButton
          needs={["WRITE", "TOPIC", topic.name]}
          small
          icon="trash"
          disabled={
            whyForbidden(topic, "WRITE") ?? (record.key === null && "A tombstone needs a key.")
          }
          dialog={(close) => <TombstoneDialog {...shared} onClose={close} />}
        >
          Tombstone
        </DialogButton>
      </div>
      <div class="record-body">
        <Facts
          items={[
            [
              "Timestamp",
              <>
                {formatTime(record.timestamp, { withMs: true })}{" "}
                {record.timestamp >= 0 && (
                  <span class="muted">({formatRelative(record.timestamp)})</span>
                )}
              </>,
            ],
          ]}
        />
        <Origin topic={topic.name} record={record} onDone={onChanged} />
        <Part topic={topic.name} record={record} part="key" />
        <Part topic={topic.name} record={record} part="value" />
        <Headers headers={record.headers} />
        <Writers topic={topic.name} partition={record.partition} offset={record.offset} />
        <Consumers topic={topic.name} partition={record.partition} offset={record.offset} />
      </div>
    </>
  );
}

interface RecordPanelProps extends Omit<DetailsProps, "record"> {
  id: string;
  /** The records of the list. Any other is fetched. */
  listed: StoredRecord[];
}

/** Give it `id` as its key. */
export function RecordPanel({ topic, id, listed, onChanged }: RecordPanelProps) {
  const { name } = topic;
  const current = listed.find((record) => idOf(record) === id);
  const [known] = useState(current);
  const load = useLoad(async (signal) => known ?? fetchRecord(name, id, signal), [known, name, id]);
  const close = () => {
    document.getElementById(`record-${id}`)?.focus();
    setQuery({ record: "" }, { replace: true });
  };
  useKeys((key) => {
    if (key === "Escape") {
      close();
    }
    return key === "Escape";
  });
  const [partition, offset] = id.split(":");
  const link = new URL(href(path`/topics/${name}/messages`, { record: id }), location.href);
  return (
    <aside class="card record-panel" aria-label="Record">
      <header class="record-title">
        <h2>
          Partition {partition}, offset {offset}
        </h2>
        <CopyButton icon="link" label="Copy a link to this record" text={link.href} />
        <Button kind="ghost" small icon="close" label="Close the record" onClick={close} />
      </header>
      <Loaded
        load={{ ...load, data: current ?? known ?? load.data }}
        what="this record"
        needs="Read on the topic"
      >
        {(record) => <Details topic={topic} record={record} onChanged={onChanged} />}
      </Loaded>
    </aside>
  );
}
