// The list of records. A click or the keys j and k open one in the panel beside it.
import { useMemo } from "preact/hooks";
import { Badge } from "../../components/Badge";
import { Button } from "../../components/Button";
import { Select } from "../../components/Fields";
import { classes, formatTime } from "../../lib/format";
import { useKeys } from "../../lib/keys";
import { href, setQuery, useQueryState, useRoute } from "../../lib/router";
import { formatName } from "../schemas/registry";
import { type Fields, fieldsOf, pathsOf } from "./fields";
import { guessOf } from "./guess";
import { ReplayedMark } from "./Origin";
import { idOf, payloadOf, type StoredRecord } from "./record";
import { previewOf } from "./render";

/** The beginning of a key or a value. */
function Preview({ pair, part }: { pair: StoredRecord; part: "key" | "value" }) {
  const [, topic = ""] = useRoute().segments;
  return useMemo(() => {
    const payload = payloadOf(pair, part);
    if (payload === null && part === "value") {
      return <Badge tone="warn">Tombstone</Badge>;
    }
    if (payload === null || payload === "") {
      return <span class="muted">{payload === null ? "null" : "empty"}</span>;
    }
    const decoded = pair[`${part}_decoded`];
    const guess = guessOf(topic, pair, part);
    const kind =
      guess?.format ??
      (formatName(decoded?.schema_type) || (typeof payload !== "string" && "Binary"));
    return (
      <>
        {kind && <Badge>{kind}</Badge>}{" "}
        <code>{previewOf((decoded ?? guess)?.json ?? payload)}</code>
      </>
    );
  }, [topic, pair, part]);
}

// A live tail shows the same records again and again.
const knownFields = new WeakMap<StoredRecord, Fields>();

function cachedFields(record: StoredRecord): Fields {
  const fields = knownFields.get(record) ?? fieldsOf(record);
  knownFields.set(record, fields);
  return fields;
}

/** The JSON fields that are columns. The URL has one on each line. */
function useColumns(): [string[], (columns: string[]) => void] {
  const [text, setText] = useQueryState("columns");
  return [text.split("\n").filter(Boolean), (columns) => setText(columns.join("\n"))];
}

export function RecordTable({ records }: { records: StoredRecord[] }) {
  const { path, query } = useRoute();
  const open = (record: StoredRecord) => setQuery({ record: idOf(record) }, { replace: true });
  const [columns, setColumns] = useColumns();
  const offered = pathsOf(records.map(cachedFields)).filter((one) => !columns.includes(one));

  useKeys((key) => {
    if (key !== "j" && key !== "k") {
      return false;
    }
    const index = records.findIndex((record) => idOf(record) === query.record);
    const target = records[Math.max(index + (key === "j" ? 1 : -1), 0)];
    if (target) {
      open(target);
      document.getElementById(`record-${idOf(target)}`)?.focus();
    }
    return true;
  });

  return (
    <div class="table-scroll">
      <table
        class={classes("table records", columns.length > 0 && "with-fields")}
        aria-label="Records"
      >
        <thead>
          <tr>
            <th scope="col">Timestamp</th>
            <th scope="col" class="number">
              Partition
            </th>
            <th scope="col" class="number">
              Offset
            </th>
            <th scope="col" class="record-key">
              Key
            </th>
            {columns.map((column) => (
              <th key={column} scope="col" class="record-field">
                {column}
                <Button
                  kind="ghost"
                  icon="close"
                  label={`Remove the column ${column}`}
                  onClick={() => setColumns(columns.filter((one) => one !== column))}
                />
              </th>
            ))}
            <th scope="col" class="record-value">
              Value
              {offered.length > 0 && (
                <div class="add-column">
                  <Select
                    label="Add a column"
                    hideLabel
                    options={["", ...offered].map((value) => ({
                      value,
                      label: value || "Add column…",
                    }))}
                    value=""
                    onChange={(column) => setColumns([...columns, column])}
                  />
                </div>
              )}
            </th>
          </tr>
        </thead>
        <tbody>
          {records.map((record) => {
            const id = idOf(record);
            return (
              <tr key={id} aria-current={id === query.record} onClick={() => open(record)}>
                <td class="muted">{formatTime(record.timestamp, { withMs: true })}</td>
                <td class="number">{record.partition}</td>
                <td class="number">
                  <a
                    id={`record-${id}`}
                    href={href(path, { ...query, record: id })}
                    aria-label={`Offset ${record.offset} of partition ${record.partition}`}
                    onClick={(event) => event.stopPropagation()}
                  >
                    {record.offset}
                  </a>
                </td>
                <td class="wide">
                  <Preview pair={record} part="key" />
                </td>
                {columns.map((column) => {
                  const text = previewOf(cachedFields(record).get(column)?.join(", ") ?? "");
                  return (
                    <td key={column} class="record-field" title={text}>
                      {text}
                    </td>
                  );
                })}
                <td class="wide">
                  <ReplayedMark record={record} />
                  <Preview pair={record} part="value" />
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
}
