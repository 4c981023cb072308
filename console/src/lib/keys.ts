// Single-key shortcuts.
import { useLayoutEffect, useRef } from "preact/hooks";

function isShortcut(event: KeyboardEvent): boolean {
  const isTyping =
    event.target instanceof Element &&
    event.target.matches("input:not([type=checkbox], [type=radio]), textarea, select");
  const hasModifier = event.ctrlKey || event.metaKey || event.altKey;
  return !isTyping && !hasModifier && document.querySelector("dialog[open]") === null;
}

/** Calls `handle` for keys pressed outside fields and dialogs. It returns whether it took the key. */
export function useKeys(handle: (key: string) => boolean): void {
  const latest = useRef(handle);
  latest.current = handle;
  useLayoutEffect(() => {
    const listener = (event: KeyboardEvent) => {
      if (!event.defaultPrevented && isShortcut(event) && latest.current(event.key)) {
        event.preventDefault();
      }
    };
    addEventListener("keydown", listener);
    return () => removeEventListener("keydown", listener);
  }, []);
}
