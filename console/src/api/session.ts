// The signed-in principal and the read-only switch, for every component below the shell.
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Session } from "./types";

export const SessionContext = createContext<Session>({
  user: null,
  groups: [],
  read_only: false,
  version: "",
  cluster_name: "",
  cluster_operations: [],
  external_registry: false,
});

export function useSession(): Session {
  return useContext(SessionContext);
}
