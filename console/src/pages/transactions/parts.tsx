// Shared parts of the transaction list and page.
import { api } from "../../api/client";
import { Badge, type Tone } from "../../components/Badge";
import { ConfirmDialog } from "../../components/Dialog";
import { DialogButton } from "../../components/DialogButton";
import { toast } from "../../components/Toasts";
import { formatDuration, formatWords, UNKNOWN } from "../../lib/format";
import { path } from "../../lib/query";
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

export function AbortButton({ transaction, small, onDone }: AbortButtonProps) {
  const { id } = transaction;
  const abort = async () => {
    await api.post(path`/transactions/${id}/abort`);
    toast(`Aborted the transaction of ${id}.`);
    onDone();
  };
  return (
    <DialogButton
      needs={["WRITE", "TRANSACTIONAL_ID", id]}
      small={small}
      destroys
      disabled={!isOpen(transaction) && "No transaction is open."}
      dialog={(onClose) => (
        <ConfirmDialog
          title="Abort transaction"
          submitLabel="Abort"
          canSubmit={isOpen(transaction)}
          onSubmit={abort}
          onClose={onClose}
        >
          <p>
            This aborts the open transaction of <strong>{id}</strong>. Consumers with{" "}
            <code>read_committed</code> skip its records and no longer wait for it.
          </p>
          <p>Its producer is fenced, and must be restarted if it still runs.</p>
        </ConfirmDialog>
      )}
    >
      Abort
    </DialogButton>
  );
}
