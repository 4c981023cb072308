// Short confirmations in a corner of the window.
import { Store, useStore } from "../lib/store";
import { Icon } from "./Icon";

const SHOWN_MS = 5000;
const SHOWN_MAX = 3;

interface Toast {
  id: number;
  text: string;
  tone: "good" | "bad";
}

const toasts = new Store<Toast[]>([]);
let lastId = 0;

export function toast(text: string, tone: Toast["tone"] = "good"): void {
  const id = ++lastId;
  toasts.set([...toasts.get(), { id, text, tone }].slice(-SHOWN_MAX));
  setTimeout(() => toasts.set(toasts.get().filter((one) => one.id !== id)), SHOWN_MS);
}

export function Toasts() {
  return (
    <div class="toasts" aria-live="polite">
      {useStore(toasts).map(({ id, text, tone }) => (
        <div key={id} class={`toast ${tone}`}>
          <Icon name={tone === "good" ? "check" : "alert"} />
          <span>{text}</span>
        </div>
      ))}
    </div>
  );
}
