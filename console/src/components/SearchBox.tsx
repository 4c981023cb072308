import { useEffect, useRef, useState } from "preact/hooks";
import { Icon } from "./Icon";

const DEBOUNCE_MS = 150;

interface SearchBoxProps {
  label: string;
  value: string;
  /** Called when the user pauses. */
  onChange: (value: string) => void;
}

/** The shortcut "/" focuses the page's first search box. */
export function SearchBox({ label, value, onChange }: SearchBoxProps) {
  const [typed, setTyped] = useState<string>();
  const timer = useRef<number>();
  useEffect(() => () => clearTimeout(timer.current), []);
  const type = (text: string) => {
    setTyped(text);
    clearTimeout(timer.current);
    timer.current = setTimeout(() => {
      onChange(text);
      setTyped(undefined);
    }, DEBOUNCE_MS);
  };
  return (
    <div class="search-box">
      <Icon name="search" />
      <input
        type="search"
        aria-label={label}
        placeholder={label}
        spellcheck={false}
        value={typed ?? value}
        onInput={(event) => type(event.currentTarget.value)}
      />
      <kbd aria-hidden="true">/</kbd>
    </div>
  );
}
