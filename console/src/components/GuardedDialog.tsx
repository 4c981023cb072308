// The form of a change that may lose something. The broker names the losses, and only then it asks.
import { useState } from "preact/hooks";
import { ApiError } from "../api/client";
import { ConfirmDialog, type ConfirmDialogProps, FormDialog } from "./Dialog";
import { ListNotice } from "./States";

interface GuardedDialogProps extends Omit<ConfirmDialogProps, "onSubmit" | "staysOpen"> {
  onSubmit: (acceptsLoss: boolean) => Promise<unknown>;
}

export function GuardedDialog({ onSubmit, typedName, ...form }: GuardedDialogProps) {
  const [losses, setLosses] = useState<string[]>();
  if (losses) {
    return (
      <ConfirmDialog
        title={form.title}
        typedName={typedName}
        submitLabel={`${form.submitLabel} anyway`}
        onSubmit={() => onSubmit(true)}
        onClose={form.onClose}
      >
        <ListNotice
          tone="warn"
          title="Nothing is changed yet. The effect would be:"
          items={losses}
        />
      </ConfirmDialog>
    );
  }
  const attempt = async () => {
    try {
      await onSubmit(false);
      form.onClose();
    } catch (error) {
      if (!(error instanceof ApiError && error.losses)) {
        throw error;
      }
      setLosses(error.losses);
    }
  };
  return <FormDialog {...form} staysOpen onSubmit={attempt} />;
}
