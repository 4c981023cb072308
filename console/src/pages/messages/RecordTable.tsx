// The list of records. A click or the keys j and k open one in the panel beside it.
import { useMemo } from "preact/hooks";
import { Badge } from "../../components/Badge";
import { formatTime } from "../../lib/format";
import { useKeys } from "../../lib/keys";
import { href, setQuery, useRoute } from "../../lib/router";
import { formatName } from "../schemas/registry";
import { idOf, payloadOf, type StoredRecord } from "./record";
import { previewOf } from "./render";

/** The beginning of a key or a value. */
function Preview({ pair, part }: { pair: StoredRecord; part: "key" | "value" }) {
  return useMemo(() => {
    const payload = payloadOf(pair, part);
    if (payload === null && part === "value") {
      return <Badge tone="warn">Tombstone</Badge>;
    }
    if (payload === null || payload === "") {
      return <span class="muted">{payload === null ? "null" : "empty"}</span>;
    }
    const decoded = pair[`${part}_decoded`];
    const kind = formatName(decoded?.schema_type) || (typeof payload !== "string" && "Binary");
    return (
      <>
        {kind && <Badge>{kind}</Badge>} <code>{previewOf(decoded?.json ?? payload)}</code>
      </>
    );
  }, [pair, part]);
}

export function RecordTable({ records }: { records: StoredRecord[] }) {
  const { path, query } = useRoute();
  const open = (record: StoredRecord) => setQuery({ record: idOf(record) }, { replace: true });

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
      <table class="table records" aria-label="Records">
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
            <th scope="col" class="record-value">
              Value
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
                <td class="wide">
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
