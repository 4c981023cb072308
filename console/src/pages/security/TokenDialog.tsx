// One delegation token, with the settings that a client needs to use it.
import { useState } from "preact/hooks";
import { api } from "../../api/client";
import type { Cluster, ConfigEntry, Page } from "../../api/types";
import { Button } from "../../components/Button";
import { CopyButton } from "../../components/CopyButton";
import { Dialog } from "../../components/Dialog";
import { Segmented } from "../../components/Fields";
import { Facts } from "../../components/Layout";
import { Empty, Loaded } from "../../components/States";
import { formatRelative, formatTime } from "../../lib/format";
import { useApi, useLoad } from "../../lib/load";
import { path } from "../../lib/query";

const POLL_MS = 3000;
const MECHANISMS = ["SCRAM-SHA-256", "SCRAM-SHA-512"];
const MASK = "•".repeat(24);

export interface Token {
  id: string;
  hmac: string;
  owner: string;
  issued_ms: number;
  expires_ms: number;
  max_ms: number;
}

/** The first SCRAM mechanism that a broker has enabled. */
async function enabledMechanism(signal: AbortSignal): Promise<string | undefined> {
  const { brokers } = await api.get<Cluster>("/cluster", {}, signal);
  const id = brokers.find(({ state }) => state === "up")?.id ?? "default";
  const { items } = await api.get<{ items: ConfigEntry[] }>(
    path`/brokers/${id}/configs`,
    {},
    signal,
  );
  const lists = items.filter(({ name }) => name.endsWith("sasl.enabled.mechanisms"));
  return MECHANISMS.find((name) => lists.some(({ value }) => value?.includes(name)));
}

function clientProperties(mechanism: string, id: string, hmac: string): string {
  return [
    `sasl.mechanism=${mechanism}`,
    "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\",
    `  username="${id}" tokenauth="true" \\`,
    `  password="${hmac}";`,
  ].join("\n");
}

function Copyable({ name, text, shown = text }: { name: string; text: string; shown?: string }) {
  return (
    <div class="field" role="group" aria-label={name}>
      <span class="field-label">{name}</span>
      <div class="copyable">
        <pre>{shown}</pre>
        <CopyButton text={text} label={`Copy: ${name}`} />
      </div>
    </div>
  );
}

function Details({ token, showsSecret }: { token: Token; showsSecret: boolean }) {
  const { id, hmac } = token;
  const enabled = useLoad(enabledMechanism, []).data;
  const [chosen, setChosen] = useState<string>();
  const mechanism = chosen ?? enabled ?? "SCRAM-SHA-256";
  const secret = showsSecret ? hmac : MASK;
  return (
    <>
      <Facts
        items={[
          ["Owner", token.owner],
          ["Issued", formatTime(token.issued_ms)],
          ["Expires", `${formatTime(token.expires_ms)} (${formatRelative(token.expires_ms)})`],
          ["Renewable until", formatTime(token.max_ms)],
        ]}
      />
      <Copyable name="Token ID" text={id} />
      <Copyable name="Secret (HMAC)" text={hmac} shown={secret} />
      <Segmented
        label="Mechanism"
        options={MECHANISMS.map((value) => ({ value, label: value }))}
        value={mechanism}
        onChange={setChosen}
      />
      <Copyable
        name="Java client properties"
        text={clientProperties(mechanism, id, hmac)}
        shown={clientProperties(mechanism, id, secret)}
      />
    </>
  );
}

export function TokenDialog({ id, onClose }: { id: string; onClose: () => void }) {
  const load = useApi<Page<Token>>("/tokens", { query: { search: id }, pollMs: POLL_MS });
  const [showsSecret, setShowsSecret] = useState(false);
  const token = load.data?.items.find((one) => one.id === id);
  const footer = (
    <>
      {token && (
        <Button onClick={() => setShowsSecret(!showsSecret)}>
          {showsSecret ? "Hide secret" : "Show secret"}
        </Button>
      )}
      <Button kind="primary" onClick={onClose}>
        Done
      </Button>
    </>
  );
  return (
    <Dialog title="Delegation token" wide footer={footer} onClose={onClose}>
      <Loaded load={load} what="the token">
        {() =>
          token ? (
            <Details token={token} showsSecret={showsSecret} />
          ) : (
            <Empty icon="search" title="No such token">
              It has expired, or you may not see it.
            </Empty>
          )
        }
      </Loaded>
    </Dialog>
  );
}
