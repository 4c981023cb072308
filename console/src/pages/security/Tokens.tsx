// Delegation tokens (KIP-48). The query parameter `token` names the one that is shown.
import type { ComponentChildren } from "preact";
import { api, ApiError } from "../../api/client";
import { Button } from "../../components/Button";
import { ConfirmDialog } from "../../components/Dialog";
import { DialogButton } from "../../components/DialogButton";
import { Card, Name } from "../../components/Layout";
import { PagedList } from "../../components/PagedList";
import { Empty } from "../../components/States";
import type { Column } from "../../components/Table";
import { toast } from "../../components/Toasts";
import { formatRelative, formatTime } from "../../lib/format";
import { path } from "../../lib/query";
import { useQueryState } from "../../lib/router";
import { AddTokenDialog } from "./AddTokenDialog";
import { useSecurityList } from "./list";
import { type Token, TokenDialog } from "./TokenDialog";

const REASONS_OFF: Record<string, ComponentChildren> = {
  DELEGATION_TOKEN_AUTH_DISABLED: (
    <Empty icon="lock" title="Delegation tokens are off">
      A token lets a job log in with a user's rights but without the password. To use tokens, set
      the same <code>delegation.token.secret.key</code> on every node and enable a SCRAM mechanism.
    </Empty>
  ),
  DELEGATION_TOKEN_REQUEST_NOT_ALLOWED: (
    <Empty icon="lock" title="Tokens need a login">
      Only a user who signed in, and not with a delegation token, can manage tokens. Tokens need a
      listener with SASL, named in <code>ottla.http.listener.name</code>, and{" "}
      <code>delegation.token.secret.key</code> on every node.
    </Empty>
  ),
};

function ExpireButton({ token, onDone }: { token: Token; onDone: () => void }) {
  const expire = async () => {
    await api.delete(path`/tokens/${token.id}`).catch((error: unknown) => {
      const isForeign =
        error instanceof ApiError && error.code === "DELEGATION_TOKEN_OWNER_MISMATCH";
      throw isForeign ? new Error("Only the token's owner and its renewers can expire it.") : error;
    });
    toast("Expired the token.");
    onDone();
  };
  return (
    <DialogButton
      small
      destroys
      dialog={(onClose) => (
        <ConfirmDialog
          title="Expire token"
          submitLabel="Expire"
          onSubmit={expire}
          onClose={onClose}
        >
          <p>
            Clients can no longer log in with the token <code>{token.id}</code> of{" "}
            <strong>{token.owner}</strong>.
          </p>
        </ConfirmDialog>
      )}
    >
      Expire
    </DialogButton>
  );
}

export function Tokens() {
  const { list, errorCode = "" } = useSecurityList<Token>("/tokens");
  const [shownId, show] = useQueryState("token");
  if (errorCode in REASONS_OFF) {
    return <Card>{REASONS_OFF[errorCode]}</Card>;
  }
  const columns: Column<Token>[] = [
    { title: "Token ID", cell: ({ id }) => <code>{id}</code> },
    { title: "Owner", kind: "wide", cell: ({ owner }) => <Name text={owner} /> },
    { title: "Issued", cell: ({ issued_ms }) => formatTime(issued_ms) },
    {
      title: "Expires",
      cell: ({ expires_ms }) => (
        <span title={formatTime(expires_ms)}>{formatRelative(expires_ms)}</span>
      ),
    },
    {
      title: "Actions",
      kind: "actions",
      cell: (token) => (
        <>
          <Button small onClick={() => show(token.id)}>
            View
          </Button>
          <ExpireButton token={token} onDone={list.reload} />
        </>
      ),
    },
  ];
  const showAdded = (token: Token) => {
    list.reload();
    show(token.id);
  };
  return (
    <>
      <PagedList
        list={list}
        noun="token"
        columns={columns}
        rowKey={({ id }) => id}
        toolbar={
          <div class="push">
            <DialogButton
              kind="primary"
              icon="plus"
              dialog={(onClose) => <AddTokenDialog onDone={showAdded} onClose={onClose} />}
            >
              Add token
            </DialogButton>
          </div>
        }
        empty={
          <Empty icon="lock" title="No tokens">
            A delegation token lets a job log in with a user's rights but without the password.
          </Empty>
        }
      />
      {shownId !== "" && <TokenDialog id={shownId} onClose={() => show("")} />}
    </>
  );
}
