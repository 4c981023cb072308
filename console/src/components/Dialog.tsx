// Modal dialogs. One is open while it is rendered; the browser traps and restores the focus.
import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { toError } from "../api/client";
import { useAction } from "../lib/action";
import { classes } from "../lib/format";
import { Button } from "./Button";
import { TextField } from "./Fields";
import { ErrorNotice } from "./States";
import { toast } from "./Toasts";

interface DialogProps {
  title: string;
  wide?: boolean;
  onClose: () => void;
  children: ComponentChildren;
}

function Modal({ title, wide, onClose, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    return () => element?.close();
  }, []);
  return (
    <dialog
      ref={dialog}
      class={classes("dialog", wide && "wide")}
      aria-labelledby={titleId}
      onCancel={(event) => {
        event.preventDefault();
        onClose();
      }}
    >
      <h2 id={titleId}>{title}</h2>
      {children}
      {/* Last, so that the first field gets the focus. */}
      <div class="dialog-close">
        <Button kind="ghost" small icon="close" label="Close" onClick={onClose} />
      </div>
    </dialog>
  );
}

export function Dialog({
  footer,
  children,
  ...modal
}: DialogProps & { footer?: ComponentChildren }) {
  return (
    <Modal {...modal}>
      <div class="dialog-body">{children}</div>
      {footer && <footer class="dialog-footer">{footer}</footer>}
    </Modal>
  );
}

interface FormDialogProps extends DialogProps {
  submitLabel: string;
  danger?: boolean;
  canSubmit?: boolean;
  /** For a form that is followed by another step. */
  staysOpen?: boolean;
  /** The dialog closes when this resolves, and shows the error when it rejects. */
  onSubmit: () => Promise<unknown>;
}

export function FormDialog(props: FormDialogProps) {
  const { submitLabel, danger, canSubmit = true, staysOpen, onSubmit, children, ...modal } = props;
  const form = useRef<HTMLFormElement>(null);
  const submit = useAction(async () => {
    try {
      await onSubmit();
    } catch (error) {
      // Closing the dialog does not cancel its request, so the failure needs another place.
      if (form.current === null) {
        toast(`${modal.title}: ${toError(error).message}`, "bad");
      }
      throw error;
    }
    if (!staysOpen && form.current !== null) {
      modal.onClose();
    }
  });
  return (
    <Modal {...modal}>
      <form
        ref={form}
        onInput={submit.clearError}
        onSubmit={(event) => {
          event.preventDefault();
          submit.run();
        }}
      >
        <div class="dialog-body">{children}</div>
        <ErrorNotice error={submit.error} />
        <footer class="dialog-footer">
          <Button onClick={modal.onClose}>Cancel</Button>
          <Button
            submit
            writes
            kind={danger ? "danger" : "primary"}
            disabled={!canSubmit}
            pending={submit.pending}
          >
            {submitLabel}
          </Button>
        </footer>
      </form>
    </Modal>
  );
}

export interface ConfirmDialogProps extends Omit<FormDialogProps, "danger"> {
  /** A name that the user must type first, for what cannot be undone. */
  typedName?: string;
}

/** Asks before a destructive action. The children say what will happen. */
export function ConfirmDialog(props: ConfirmDialogProps) {
  const { typedName, canSubmit = true, children, ...form } = props;
  const [typed, setTyped] = useState("");
  return (
    <FormDialog {...form} danger canSubmit={canSubmit && typed === (typedName ?? "")}>
      {children}
      {typedName !== undefined && (
        <TextField
          label="Type the name to confirm"
          hint={<code>{typedName}</code>}
          autofocus
          value={typed}
          onChange={setTyped}
        />
      )}
    </FormDialog>
  );
}
