import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Button, type ButtonProps } from "./Button";

interface DialogButtonProps extends Omit<ButtonProps, "onClick" | "writes"> {
  dialog: (onClose: () => void) => ComponentChildren;
}

/** A button that opens the dialog of a change in the cluster. */
export function DialogButton({ dialog, ...button }: DialogButtonProps) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button {...button} writes onClick={() => setOpen(true)} />
      {isOpen && dialog(() => setOpen(false))}
    </>
  );
}
