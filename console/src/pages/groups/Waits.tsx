// The open records that a share group waits for.
import { partitionKey } from "../../api/partitions";
import { DialogButton } from "../../components/DialogButton";
import { Card, Name } from "../../components/Layout";
import { LongTable } from "../../components/Pager";
import { Notice } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatNumber, UNKNOWN } from "../../lib/format";
import { path } from "../../lib/query";
import { href } from "../../lib/router";
import { idOf } from "../messages/record";
import { SkipDialog } from "./SkipDialog";
import type { Group, Wait } from "./types";

const STATES = {
  available: "Waits for a member",
  locked: "With a member",
  backoff: "Waits for a retry",
  "dead-letter": "Waits for its dead letter",
};

const stateOf = ({ state, at_limit }: Wait) =>
  at_limit ? "Waits for room in the window" : STATES[state];

const placeOf = ({ topic, partition }: Wait) => `${topic}-${partition}`;

function Offset({ topic, partition, offset, oldest }: Wait) {
  const place = { partition, from: "offset", at: offset, record: idOf({ partition, offset }) };
  return (
    <>
      {oldest && <span class="muted">oldest </span>}
      <a href={href(path`/topics/${topic}/messages`, place)}>{formatNumber(offset)}</a>
    </>
  );
}

function Key(wait: Wait) {
  return (
    <>
      <Name text={wait.key ?? UNKNOWN} />
      <div class="muted">{stateOf(wait)}</div>
    </>
  );
}

function columnsOf(group: Group): Column<Wait>[] {
  return [
    { title: "Key", kind: "wide", cell: Key },
    { title: "Partition", minor: true, cell: (wait) => <Name text={placeOf(wait)} /> },
    { title: "Offset", kind: "number", cell: Offset },
    { title: "Deliveries", kind: "number", minor: true, cell: ({ deliveries }) => deliveries },
    { title: "Behind it", kind: "number", cell: ({ behind }) => formatNumber(behind) },
    {
      title: "Actions",
      kind: "actions",
      cell: (wait) => (
        <DialogButton
          needs={["READ", "GROUP", group.id]}
          small
          disabled={wait.state === "dead-letter" && "Repair the dead-letter topic instead."}
          dialog={(onClose) => (
            <SkipDialog group={group} place={wait} offset={wait.offset} onClose={onClose} />
          )}
        >
          Skip
        </DialogButton>
      ),
    },
  ];
}

export function Waits({ group, waits }: { group: Group; waits: Wait[] }) {
  const full = [...new Set(waits.filter((wait) => wait.window_full).map(placeOf))];
  return (
    <Card
      title="Waiting for"
      description="The oldest open record of each partition, and those with the most deliveries or the most records behind them."
    >
      {full.length > 0 && (
        <Notice tone="warn">
          The window is full in {full.join(", ")}, so later records of all keys wait.
        </Notice>
      )}
      <LongTable
        label="Waiting for"
        columns={columnsOf(group)}
        rows={waits}
        rowKey={(wait) => `${partitionKey(wait)} ${wait.offset}`}
      />
    </Card>
  );
}
