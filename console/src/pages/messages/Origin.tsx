// Where a dead letter failed, and the buttons that replay it or its whole topic.
import { Badge } from "../../components/Badge";
import { DialogButton } from "../../components/DialogButton";
import { Facts, Name } from "../../components/Layout";
import { TopicLink } from "../../components/links";
import { Notice } from "../../components/States";
import { path } from "../../lib/query";
import { href } from "../../lib/router";
import { ReplayDialog } from "../groups/ReplayDialog";
import { idOf, type StoredRecord } from "./record";
import { withVisibleControls } from "./render";

interface ReplayProps {
  topic: string;
  onDone: () => void;
}

export function ReplayedMark({ record: { origin } }: { record: StoredRecord }) {
  return origin?.replayed ? (
    <>
      <Badge tone="good">Replayed</Badge>{" "}
    </>
  ) : null;
}

function ReplayButton({ record, ...props }: ReplayProps & { record?: string }) {
  return (
    <DialogButton
      needs={["WRITE", "TOPIC"]}
      small
      icon="play"
      dialog={(close) => <ReplayDialog {...props} record={record} onClose={close} />}
    >
      {record === undefined ? "Replay dead letters" : "Replay"}
    </DialogButton>
  );
}

/** Offers a replay of the topic if one of the listed records is a dead letter. */
export function ReplayNotice({ records, ...props }: ReplayProps & { records: StoredRecord[] }) {
  return records.some(({ origin }) => origin) ? (
    <Notice action={<ReplayButton {...props} />}>This topic has dead letters.</Notice>
  ) : null;
}

export function Origin({ record, ...props }: ReplayProps & { record: StoredRecord }) {
  if (!record.origin) {
    return null;
  }
  const { topic: source, partition, offset, group, reason } = record.origin;
  const original =
    partition === null || offset === null ? (
      <span class="muted">unknown</span>
    ) : (
      <a href={href(path`/topics/${source}/messages`, { record: idOf({ partition, offset }) })}>
        Partition {partition}, offset {offset}
      </a>
    );
  return (
    <section class="record-part" aria-label="Dead letter">
      <header class="row">
        <h3>Dead letter</h3>
        <ReplayedMark record={record} />
        <div class="push">
          <ReplayButton {...props} record={idOf(record)} />
        </div>
      </header>
      <Facts
        items={[
          ["Source", <TopicLink name={source} />],
          ["Original", original],
          ["Group", group ? <Name text={group} /> : <span class="muted">unknown</span>],
        ]}
      />
      {reason && <div class="payload mono">{withVisibleControls(reason)}</div>}
    </section>
  );
}
