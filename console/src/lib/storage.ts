// Web storage that tolerates a browser which blocks it: the value then lasts until a reload.
type Area = "localStorage" | "sessionStorage";

export function readStored(area: Area, key: string): string | null {
  try {
    return window[area].getItem(`ottla.${key}`);
  } catch {
    return null;
  }
}

/** Null removes the value. */
export function writeStored(area: Area, key: string, value: string | null): void {
  try {
    if (value === null) {
      window[area].removeItem(`ottla.${key}`);
    } else {
      window[area].setItem(`ottla.${key}`, value);
    }
  } catch {
    // Storage is blocked or full.
  }
}
