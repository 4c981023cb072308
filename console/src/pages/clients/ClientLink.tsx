// A connection's client id, which opens all its facts.
import "./clients.css";
import { useState } from "preact/hooks";
import { Dialog } from "../../components/Dialog";
import { Facts, Name } from "../../components/Layout";
import { TopicLink } from "../../components/links";
import { type Column, Table } from "../../components/Table";
import {
  formatBytes,
  formatCount,
  formatNumber,
  formatRelative,
  formatTime,
  UNKNOWN,
} from "../../lib/format";
import { path } from "../../lib/query";
import { href } from "../../lib/router";
import { type Client, type ClientTopic, softwareOf } from "./types";

const COLUMNS: Column<ClientTopic>[] = [
  { title: "Topic", kind: "wide", cell: ({ name }) => <TopicLink name={name} /> },
  {
    title: "Records written",
    kind: "number",
    cell: (topic) => (topic.produces ? formatNumber(topic.records_written) : UNKNOWN),
  },
  { title: "Last written", kind: "number", cell: (topic) => formatRelative(topic.last_written_ms) },
  { title: "Last read", kind: "number", cell: (topic) => formatRelative(topic.last_read_ms) },
];

function Details({ client }: { client: Client }) {
  const { group, last_error: error, close_reason: reason } = client;
  return (
    <>
      <Facts
        items={[
          ["Client id", client.client_id ?? UNKNOWN],
          ["Software", softwareOf(client)],
          ["Legacy versions", client.legacy_versions ? "Yes, which Kafka 4 does not serve" : "No"],
          ["User", client.user],
          ["Address", client.address],
          ["Connected to", `Broker ${client.node}, listener ${client.listener}`],
          [
            "Group",
            group === null ? UNKNOWN : <Name text={group} href={href(path`/groups/${group}`)} />,
          ],
          ["Opened", formatTime(client.opened_ms)],
          ["Closed", reason === null ? "No" : `${formatTime(client.closed_ms)}: ${reason}`],
          ["Sent", `${formatBytes(client.bytes_in)} in ${formatCount(client.requests, "request")}`],
          ["Received", formatBytes(client.bytes_out)],
          [
            "Last error",
            error ? `${error.error} in ${error.request}, ${formatTime(error.time_ms)}` : "None",
          ],
        ]}
      />
      {client.topics.length > 0 && (
        <Table label="Topics" columns={COLUMNS} rows={client.topics} rowKey={({ name }) => name} />
      )}
    </>
  );
}

export function ClientLink({ client }: { client: Client }) {
  const [isOpen, setOpen] = useState(false);
  const id = client.client_id ?? "";
  return (
    <>
      <button type="button" class="name client-link" title={id} onClick={() => setOpen(true)}>
        {id || "No client id"}
      </button>
      {isOpen && (
        <Dialog title="Connection" wide onClose={() => setOpen(false)}>
          <Details client={client} />
        </Dialog>
      )}
    </>
  );
}
