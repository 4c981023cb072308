// The shortcuts that work on every page, and the list of all.
import { useRef } from "preact/hooks";
import { Dialog } from "../components/Dialog";
import { useKeys } from "../lib/keys";
import { href, navigate } from "../lib/router";
import { sections } from "./sections";

export function useShortcuts(onHelp: () => void): void {
  const lastKey = useRef("");
  useKeys((key) => {
    const section = lastKey.current === "g" && sections.find((one) => one.key === key);
    lastKey.current = section ? "" : key;
    if (section) {
      navigate(href(`/${section.id}`));
    } else if (key === "/") {
      document.querySelector<HTMLElement>("main input[type=search]")?.focus();
    } else if (key === "?") {
      onHelp();
    } else {
      return false;
    }
    return true;
  });
}

export function ShortcutsDialog({ onClose }: { onClose: () => void }) {
  const shortcuts = [
    ...sections.map(({ label, key }) => [`Go to ${label}`, "g", key]),
    ["Search the page", "/"],
    ["Next or previous record", "j", "k"],
    ["Close a dialog or a record", "Esc"],
    ["Show this list", "?"],
  ];
  return (
    <Dialog title="Keyboard shortcuts" onClose={onClose}>
      <dl class="shortcuts">
        {shortcuts.map(([action, ...keys]) => (
          <div key={action}>
            <dt>{action}</dt>
            <dd>
              {keys.map((key, index) => (
                <kbd key={index}>{key}</kbd>
              ))}
            </dd>
          </div>
        ))}
      </dl>
    </Dialog>
  );
}
