// Shared parts of the transaction list and page.
import { useState } from "preact/hooks";
import { api } from "../../api/client";
import { Badge, type Tone } from "../../components/Badge";
import { ConfirmDialog } from "../../components/Dialog";
import { DialogButton } from "../../components/DialogButton";
import { toast } from "../../components/Toasts";
import { formatDuration, formatTime, formatWords, UNKNOWN } from "../../lib/format";
import { path, queryString } from "../../lib/query";
import { isOpen, type Transaction } from "./types";

const STATES: Record<string, [label: string, Tone]> = {
  Ongoing: ["Open", "accent"],
  PrepareCommit: ["Committing", "warn"],
  PrepareAbort: ["Aborting", "warn"],
  CompleteCommit: ["Committed", "good"],
  CompleteAbort: ["Aborted", "neutral"],
};

export function StateBadge({ state }: { state: string }) {
  const [label, tone] = STATES[state] ?? [formatWords(state), "neutral"];
  return (
    <Badge dot tone={tone} title={state}>
      {label}
    </Badge>
  );
}

/** How long the transaction has been open, by the browser's clock. */
export function formatAge(transaction: Transaction): string {
  const { start_ms } = transaction;
  return isOpen(transaction) && start_ms !== null
    ? formatDuration(Math.max(Date.now() - start_ms, 0))
    : UNKNOWN;
}

interface AbortButtonProps {
  transaction: Transaction;
  small?: boolean;
  onDone: () => void;
}

function AbortDialog({ transaction, onDone, onClose }: AbortButtonProps & { onClose: () => void }) {
  // The page keeps polling, and the producer may begin another transaction meanwhile.
  const [{ id, start_ms }] = useState(transaction);
  const abort = async () => {
    await api.post(path`/transactions/${id}/abort` + queryString({ start_ms }));
    toast(`Aborted the transaction of ${id}.`);
    onDone();
  };
  return (
    <ConfirmDialog
      title="Abort transaction"
      submitLabel="Abort"
      canSubmit={isOpen(transaction)}
      onSubmit={abort}
      onClose={onClose}
    >
      <p>
        This aborts the transaction that <strong>{id}</strong> began at {formatTime(start_ms)}.
        Consumers with <code>read_committed</code> skip its records and no longer wait for it.
      </p>
      <p>Its producer is fenced, and must be restarted if it still runs.</p>
    </ConfirmDialog>
  );
}

export function AbortButton(props: AbortButtonProps) {
  const { transaction, small } = props;
  return (
    <DialogButton
      needs={["WRITE", "TRANSACTIONAL_ID", transaction.id]}
      small={small}
      destroys
      disabled={!isOpen(transaction) && "No transaction is open."}
      dialog={(onClose) => <AbortDialog {...props} onClose={onClose} />}
    >
      Abort
    </DialogButton>
  );
}
