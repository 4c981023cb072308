// The Authorization header, kept for this tab only.
import { toBase64, utf8 } from "../lib/bytes";
import { readStored, writeStored } from "../lib/storage";
import { Store } from "../lib/store";

export interface Login {
  authorization: string | null;
  /** The broker has responded with 401, so the login form is shown. */
  isRequired: boolean;
}

export const login = new Store<Login>({
  authorization: readStored("sessionStorage", "authorization"),
  isRequired: false,
});

export function basicAuthorization(user: string, password: string): string {
  return `Basic ${toBase64(utf8(`${user}:${password}`))}`;
}

export function signIn(authorization: string): void {
  writeStored("sessionStorage", "authorization", authorization);
  login.set({ authorization, isRequired: false });
}

export function signOut(): void {
  writeStored("sessionStorage", "authorization", null);
  login.set({ authorization: null, isRequired: true });
}
