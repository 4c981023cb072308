// The Authorization header, kept for this tab only.
import { toBase64, utf8 } from "../lib/bytes";
import { readStored, writeStored } from "../lib/storage";
import { Store } from "../lib/store";

/** How a token of the identity provider is replaced before it expires. */
export interface Renewal {
  refreshToken: string;
  /** By this browser's clock. */
  dueMs: number;
  expiresMs: number;
}

export interface Login {
  authorization: string | null;
  renewal: Renewal | null;
  /** The broker has responded with 401, so the login form is shown. */
  isRequired: boolean;
  /** Why the last sign-in failed or ended. */
  problem?: Error;
}

export const login = new Store<Login>({
  authorization: readStored("sessionStorage", "authorization"),
  renewal: JSON.parse(readStored("sessionStorage", "renewal") ?? "null") as Renewal | null,
  isRequired: false,
});

function store(next: Login): void {
  writeStored("sessionStorage", "authorization", next.authorization);
  writeStored("sessionStorage", "renewal", next.renewal && JSON.stringify(next.renewal));
  login.set(next);
}

export function basicAuthorization(user: string, password: string): string {
  // The broker takes a zero byte in place of the colon, for names that have colons.
  return `Basic ${toBase64(utf8([user, password].join(user.includes(":") ? "\0" : ":")))}`;
}

export function signIn(authorization: string, renewal: Renewal | null = null): void {
  store({ authorization, renewal, isRequired: false });
}

export function signOut(problem?: Error): void {
  store({ authorization: null, renewal: null, isRequired: true, problem });
}
