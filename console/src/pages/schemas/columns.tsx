// The columns of the list of subjects. The registry lists only names, so each shown row reads more.
import { useMemo } from "preact/hooks";
import { Name } from "../../components/Layout";
import type { Column } from "../../components/Table";
import { UNKNOWN } from "../../lib/format";
import { useLoad } from "../../lib/load";
import { path } from "../../lib/query";
import { href } from "../../lib/router";
import { formatLevel, formatName, get, type Version } from "./registry";

type Read = <T>(target: string) => Promise<T>;

function Cell({ name, read }: { name: string; read: (name: string) => Promise<string | number> }) {
  const { data, error } = useLoad(() => read(name), [read, name]);
  return <>{error ? UNKNOWN : data}</>;
}

function columnsOf(read: Read): Column<string>[] {
  const latest = (name: string) => read<Partial<Version>>(path`/subjects/${name}/versions/latest`);
  const type = async (name: string) => formatName((await latest(name)).schemaType ?? "AVRO");
  const version = async (name: string) => (await latest(name)).version ?? UNKNOWN;
  const level = async (name: string) => {
    const target = path`/config/${name}?defaultToGlobal=true`;
    return formatLevel((await read<{ compatibilityLevel: string }>(target)).compatibilityLevel);
  };
  return [
    {
      title: "Subject",
      kind: "wide",
      cell: (name) => <Name text={name} href={href(path`/schemas/${name}`)} />,
    },
    { title: "Type", cell: (name) => <Cell name={name} read={type} /> },
    { title: "Version", kind: "number", cell: (name) => <Cell name={name} read={version} /> },
    { title: "Compatibility", minor: true, cell: (name) => <Cell name={name} read={level} /> },
  ];
}

/** Each resource is read once while the list is open. */
export function useColumns(prefix: string): Column<string>[] {
  return useMemo(() => {
    const known = new Map<string, Promise<unknown>>();
    return columnsOf(<T,>(target: string) => {
      const found = known.get(target) ?? get(prefix + target);
      known.set(target, found);
      return found as Promise<T>;
    });
  }, [prefix]);
}
