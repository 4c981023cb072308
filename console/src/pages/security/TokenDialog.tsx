// One delegation token, with the settings that a client needs to use it.
import { useState } from "preact/hooks";
import type { Page } from "../../api/types";
import { Button } from "../../components/Button";
import { CopyButton } from "../../components/CopyButton";
import { Dialog } from "../../components/Dialog";
import { Facts } from "../../components/Layout";
import { Empty, Loaded } from "../../components/States";
import { formatRelative, formatTime } from "../../lib/format";
import { useApi } from "../../lib/load";

const POLL_MS = 3000;
const MASK = "•".repeat(24);

export interface Token {
  id: string;
  hmac: string;
  owner: string;
  issued_ms: number;
  expires_ms: number;
  max_ms: number;
}

function clientProperties(id: string, hmac: string): string {
  return [
    "sasl.mechanism=SCRAM-SHA-256",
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
      <Copyable
        name="Java client properties"
        text={clientProperties(id, hmac)}
        shown={clientProperties(id, secret)}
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
