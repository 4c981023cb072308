import { Button } from "./Button";
import type { IconName } from "./Icon";
import { toast } from "./Toasts";

async function writeClipboard(text: string): Promise<void> {
  if (isSecureContext) {
    return navigator.clipboard.writeText(text);
  }
  // Browsers have no Clipboard API on plain HTTP, except on localhost.
  const fill = (event: ClipboardEvent) => {
    event.clipboardData?.setData("text/plain", text);
    event.preventDefault();
  };
  document.addEventListener("copy", fill);
  // eslint-disable-next-line @typescript-eslint/no-deprecated -- the only way there
  const isCopied = document.execCommand("copy");
  document.removeEventListener("copy", fill);
  if (!isCopied) {
    throw new Error("The copy command was rejected.");
  }
}

interface CopyButtonProps {
  text: string;
  /** Such as "Copy the key". */
  label: string;
  icon?: IconName;
}

export function CopyButton({ text, label, icon = "copy" }: CopyButtonProps) {
  const copy = () => {
    writeClipboard(text).then(
      () => toast("Copied to the clipboard."),
      () => toast("The browser denied access to the clipboard.", "bad"),
    );
  };
  return <Button kind="ghost" small icon={icon} label={label} onClick={copy} />;
}
