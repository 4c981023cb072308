// The records that a share group rejected or failed to process (KIP-1191).
import type { ConfigEntry } from "../../api/types";
import { Button } from "../../components/Button";
import { DialogButton } from "../../components/DialogButton";
import { Card, Name } from "../../components/Layout";
import { TopicLink } from "../../components/links";
import { Empty, Loaded, Loading, Notice } from "../../components/States";
import { type Column, Table } from "../../components/Table";
import { formatTime, UNKNOWN } from "../../lib/format";
import { useJob } from "../../lib/job";
import { useApi } from "../../lib/load";
import { path } from "../../lib/query";
import { href } from "../../lib/router";
import { ReplayedMark } from "../messages/Origin";
import { readPage } from "../messages/paging";
import { idOf, type StoredRecord as Letter } from "../messages/record";
import { LeftOut } from "../messages/Results";
import { selectionOf } from "../messages/selection";
import { ReplayDialog } from "./ReplayDialog";

const TOPIC_SETTING = "errors.deadletterqueue.topic.name";
const HEADER_PREFIX = "__dlq.errors.";
const VALUE_SHOWN_CHARS = 300;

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
  {
    title: "Reason",
    kind: "wide",
    cell: (letter) => (
      <>
        <ReplayedMark record={letter} />
        <Name text={header(letter, "message")} />
      </>
    ),
  },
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
  const filter = (id: string) => ({ header: `${HEADER_PREFIX}group`, header_value: id });
  const { status, progress, error, restart } = useJob(
    (signal) => readPage(selectionOf(topic, filter(groupId)), "", signal),
    [topic, groupId],
  );
  const isRunning = status === "running";
  const all = href(path`/topics/${topic}/messages`, filter(groupId));
  return (
    <Card
      title="Newest dead letters"
      description={
        <>
          From <TopicLink name={topic} />. A replay deletes none.
        </>
      }
      actions={
        <>
          <Button
            kind="ghost"
            icon="refresh"
            label="Refresh"
            pending={isRunning}
            onClick={restart}
          />
          <DialogButton
            needs={["WRITE", "TOPIC"]}
            kind="primary"
            icon="play"
            dialog={(onClose) => (
              <ReplayDialog groupId={groupId} topic={topic} onDone={restart} onClose={onClose} />
            )}
          >
            Replay
          </DialogButton>
        </>
      }
    >
      <LeftOut omissions={progress?.omissions} />
      {!isRunning && progress?.next !== undefined && (
        <Notice action={<a href={all}>Show all</a>}>There may be older ones.</Notice>
      )}
      <Loaded
        load={{ data: error ? undefined : progress, error, loading: isRunning, reload: restart }}
        what="the dead letters"
        needs={`Read on the topic ${topic}`}
      >
        {({ records, omissions }) => (
          <Table
            label="Dead letters"
            columns={[timeColumn(topic), ...COLUMNS]}
            rows={records}
            rowKey={idOf}
            empty={
              isRunning ? (
                <Loading />
              ) : (
                <Empty title={omissions.length > 0 ? "None found so far" : "No dead letters"}>
                  A record comes here when a member rejects it or it reaches the delivery limit.
                </Empty>
              )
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
            <code>ottla replay --queue</code> delivers the records that the group has given up once
            more. Set <code>{TOPIC_SETTING}</code> to collect them in a topic.
          </Empty>
        )}
      </Loaded>
    </Card>
  );
}
