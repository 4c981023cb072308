import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Icon } from "./Icon";

const DEBOUNCE_MS = 150;

interface SearchBoxProps {
  label: string;
  value: string;
  onChange: (value: string) => void;
}

/** The shortcut "/" focuses the page's first search input. */
export function SearchInput({ label, value, onChange }: SearchBoxProps) {
  return (
    <div class="search-box">
      <Icon name="search" />
      <input
        type="search"
        aria-label={label}
        placeholder={label}
        spellcheck={false}
        value={value}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
      <kbd aria-hidden="true">/</kbd>
    </div>
  );
}

/** A search input that calls `onChange` when the user pauses. */
export function SearchBox({ label, value, onChange }: SearchBoxProps) {
  const [typed, setTyped] = useState<string>();
  const timer = useRef<number | undefined>(undefined);
  // The cleanup of useEffect waits for the next paint, so the timer could fire on another page.
  useLayoutEffect(() => () => clearTimeout(timer.current), []);
  const type = (text: string) => {
    setTyped(text);
    clearTimeout(timer.current);
    timer.current = setTimeout(() => {
      onChange(text);
      setTyped(undefined);
    }, DEBOUNCE_MS);
  };
  return <SearchInput label={label} value={typed ?? value} onChange={type} />;
}
