// The records that a share group rejected or failed to process (KIP-1191).
import type { ConfigEntry } from "../../api/types";
import { DialogButton } from "../../components/DialogButton";
import { Card, Name } from "../../components/Layout";
import { TopicLink } from "../../components/links";
import { LongTable } from "../../components/Pager";
import { Empty, Loaded, Notice } from "../../components/States";
import type { Column } from "../../components/Table";
import { formatTime, UNKNOWN } from "../../lib/format";
import { useApi } from "../../lib/load";
import { path } from "../../lib/query";
import { href } from "../../lib/router";
import type { ReadResult } from "../messages/reading";
import { idOf, type StoredRecord as Letter } from "../messages/record";
import { ReplayDialog } from "./ReplayDialog";

const TOPIC_SETTING = "errors.deadletterqueue.topic.name";
const HEADER_PREFIX = "__dlq.errors.";
const SCANNED_PER_PARTITION = 100;
const LIMIT = 10_000;
const VALUE_SHOWN_CHARS = 300;
const POLL_MS = 10_000;

function header({ headers }: Letter, name: string): string {
  return headers.find(({ key }) => key === HEADER_PREFIX + name)?.value ?? UNKNOWN;
}

function Value({ letter: { value, value_base64 } }: { letter: Letter }) {
  if (value == null) {
    return <span class="muted">{value_base64 === undefined ? "Not copied" : "Binary"}</span>;
  }
  return (
    <code>
      <Name text={value.slice(0, VALUE_SHOWN_CHARS)} />
    </code>
  );
}

const COLUMNS: Column<Letter>[] = [
  { title: "Topic", cell: (letter) => <TopicLink name={header(letter, "topic")} /> },
  {
    title: "Partition",
    kind: "number",
    cell: (letter) => <Name text={header(letter, "partition")} />,
  },
  { title: "Offset", kind: "number", cell: (letter) => <Name text={header(letter, "offset")} /> },
  {
    title: "Deliveries",
    kind: "number",
    cell: (letter) => <Name text={header(letter, "delivery.count")} />,
  },
  { title: "Reason", cell: (letter) => <Name text={header(letter, "message")} /> },
  { title: "Value", kind: "wide", cell: (letter) => <Value letter={letter} /> },
];

/** The time leads to the whole record in the dead-letter topic. */
function timeColumn(topic: string): Column<Letter> {
  const place = ({ partition, offset }: Letter) => ({
    partition,
    from: "offset",
    at: offset,
    record: idOf({ partition, offset }),
  });
  return {
    title: "Time",
    cell: (letter) => (
      <a href={href(path`/topics/${topic}/messages`, place(letter))}>
        {formatTime(letter.timestamp)}
      </a>
    ),
  };
}

function Letters({ groupId, topic }: { groupId: string; topic: string }) {
  const load = useApi<ReadResult>(path`/topics/${topic}/records`, {
    query: {
      last: SCANNED_PER_PARTITION,
      limit: LIMIT,
      header: `${HEADER_PREFIX}group`,
      header_value: groupId,
    },
    pollMs: POLL_MS,
  });
  const newestFirst = (letters: Letter[]) =>
    letters
      .filter((letter) => header(letter, "group") === groupId)
      .sort((a, b) => b.timestamp - a.timestamp || b.offset - a.offset);
  return (
    <Card
      title="Recent dead letters"
      description={
        <>
          From the last {SCANNED_PER_PARTITION} records of each partition of{" "}
          <TopicLink name={topic} />. A replay deletes none.
        </>
      }
      actions={
        <DialogButton
          needs={["WRITE", "TOPIC"]}
          kind="primary"
          icon="play"
          dialog={(onClose) => <ReplayDialog groupId={groupId} topic={topic} onClose={onClose} />}
        >
          Replay
        </DialogButton>
      }
    >
      {load.data !== undefined && load.data.remaining > 0 && (
        <Notice tone="warn">
          These records exceed one read. Open the topic to see the newest.
        </Notice>
      )}
      <Loaded load={load} what="the dead letters" needs={`Read on the topic ${topic}`}>
        {({ items }) => (
          <LongTable
            label="Dead letters"
            columns={[timeColumn(topic), ...COLUMNS]}
            rows={newestFirst(items)}
            rowKey={idOf}
            empty={
              <Empty icon="check" title="No recent dead letters">
                A record comes here when a member rejects it or it reaches the delivery limit.
              </Empty>
            }
          />
        )}
      </Loaded>
    </Card>
  );
}

export function DeadLetters({ groupId }: { groupId: string }) {
  const load = useApi<{ items: ConfigEntry[] }>(path`/groups/${groupId}/configs`);
  const topic = load.data?.items.find(({ name }) => name === TOPIC_SETTING)?.value;
  if (topic) {
    return <Letters groupId={groupId} topic={topic} />;
  }
  const settings = href(path`/groups/${groupId}/settings`, { search: "deadletterqueue" });
  return (
    <Card>
      <Loaded load={load} what="the group's settings" needs="DescribeConfigs on the group">
        {() => (
          <Empty title="No dead-letter topic" action={<a href={settings}>Open the settings</a>}>
            The group drops records that it rejects or that reach the delivery limit. Set{" "}
            <code>{TOPIC_SETTING}</code> to keep them.
          </Empty>
        )}
      </Loaded>
    </Card>
  );
}
