// The light and dark themes. The system's preference holds until the user chooses one.
import { readStored, writeStored } from "./storage";
import { Store } from "./store";

export type ThemeChoice = "system" | "light" | "dark";

const prefersDark = matchMedia("(prefers-color-scheme: dark)");
const stored = readStored("localStorage", "theme");

export const themeChoice = new Store<ThemeChoice>(
  stored === "light" || stored === "dark" ? stored : "system",
);
export const effectiveTheme = new Store<"light" | "dark">("light");

function apply(): void {
  const choice = themeChoice.get();
  const theme = choice === "system" ? (prefersDark.matches ? "dark" : "light") : choice;
  document.documentElement.dataset.theme = theme;
  effectiveTheme.set(theme);
}

export function chooseTheme(choice: ThemeChoice): void {
  writeStored("localStorage", "theme", choice === "system" ? null : choice);
  themeChoice.set(choice);
  apply();
}

prefersDark.addEventListener("change", apply);
apply();
