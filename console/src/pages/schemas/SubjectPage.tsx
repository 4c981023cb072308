// One version of a subject, and its differences from another.
import { Badge } from "../../components/Badge";
import { CopyButton } from "../../components/CopyButton";
import { DialogButton } from "../../components/DialogButton";
import { Select } from "../../components/Fields";
import { Card, Facts, Name, PageHeader, Stat, Stats } from "../../components/Layout";
import { Loaded } from "../../components/States";
import { Tokens } from "../../components/Tokens";
import { useLoad } from "../../lib/load";
import { path } from "../../lib/query";
import { href, navigate, useQueryState } from "../../lib/router";
import { diff, textOf, tokensOf } from "./lines";
import { RegisterDialog } from "./RegisterDialog";
import { formatLevel, formatName, get, topicOf, useSource, type Version } from "./registry";
import { DeleteSubjectDialog, LevelDialog } from "./SubjectDialogs";

async function fetchSubject(
  prefix: string,
  subject: string,
  version: string,
  other: string,
  signal: AbortSignal,
) {
  const versions = prefix + path`/subjects/${subject}/versions`;
  // Some registries leave out the type of an Avro schema.
  const getVersion = async (number: string): Promise<Version> => ({
    schemaType: "AVRO",
    ...(await get<Omit<Version, "schemaType">>(versions + path`/${number}`, signal)),
  });
  const [numbers, shown, compared, config] = await Promise.all([
    get<number[]>(versions, signal),
    getVersion(version),
    other ? getVersion(other) : undefined,
    get<{ compatibilityLevel: string }>(
      prefix + path`/config/${subject}?defaultToGlobal=true`,
      signal,
    ),
  ]);
  return { numbers, shown, compared, level: config.compatibilityLevel };
}

function References({ of: { subject, references } }: { of: Version }) {
  const context = /^:\.[^:]*:/.exec(subject)?.[0] ?? "";
  const link = (name: string, version: number) =>
    href(path`/schemas/${name.startsWith(":.") ? name : context + name}/${String(version)}`);
  return references ? (
    <Card title="References" padded>
      <Facts
        items={references.map((one) => [
          one.name,
          <Name
            key={one.name}
            text={`${one.subject}, version ${one.version}`}
            href={link(one.subject, one.version)}
          />,
        ])}
      />
    </Card>
  ) : null;
}

function Details({ numbers, shown, compared, level }: Awaited<ReturnType<typeof fetchSubject>>) {
  const [other, setOther] = useQueryState("compare");
  const options = numbers.map((number) => ({ value: String(number), label: `Version ${number}` }));
  const text = textOf(shown);
  return (
    <>
      <Stats>
        <Stat label="Schema id" value={shown.id} />
        <Stat label="Versions" value={numbers.length} />
        <Stat label="Compatibility" value={formatLevel(level)} />
      </Stats>
      <Card
        title="Schema"
        padded
        actions={
          <>
            <Select
              label="Version"
              hideLabel
              options={options}
              value={String(shown.version)}
              onChange={(number) => navigate(href(path`/schemas/${shown.subject}/${number}`))}
            />
            <Select
              label="Compare with"
              hideLabel
              options={[
                { value: "", label: "Compare with…" },
                ...options.map(({ value }) => ({ value, label: `Compared with ${value}` })),
              ]}
              value={other}
              onChange={setOther}
            />
            <CopyButton label="Copy the schema" text={text} />
          </>
        }
      >
        <pre class="schema-text" tabIndex={0}>
          {compared ? (
            diff(textOf(compared), text).map(({ change: Tag, text }) =>
              Tag ? <Tag>{`${Tag === "ins" ? "+" : "-"} ${text}`}</Tag> : `  ${text}\n`,
            )
          ) : (
            <Tokens tokens={tokensOf(shown)} />
          )}
        </pre>
      </Card>
      <References of={shown} />
    </>
  );
}

export function SubjectPage({ subject, version }: { subject: string; version: string }) {
  const [other] = useQueryState("compare");
  const { prefix, locked } = useSource();
  const load = useLoad(
    (signal) => fetchSubject(prefix, subject, version, other, signal),
    [prefix, subject, version, other],
  );
  const { shown, level = "" } = load.data ?? {};
  return (
    <>
      <PageHeader
        title={subject}
        parent={{ label: "Schemas", href: href("/schemas") }}
        badges={shown && <Badge>{formatName(shown.schemaType)}</Badge>}
        actions={
          shown && (
            <>
              <DialogButton
                needs={["ALTER_CONFIGS", "TOPIC", topicOf(subject)]}
                icon="edit"
                disabled={locked}
                dialog={(onClose) => (
                  <LevelDialog shown={shown} level={level} onDone={load.reload} onClose={onClose} />
                )}
              >
                Compatibility
              </DialogButton>
              <DialogButton
                needs={["DELETE", "TOPIC", topicOf(subject)]}
                icon="trash"
                disabled={locked}
                dialog={(onClose) => <DeleteSubjectDialog shown={shown} onClose={onClose} />}
              >
                Delete
              </DialogButton>
              <DialogButton
                needs={["WRITE", "TOPIC", topicOf(subject)]}
                kind="primary"
                icon="plus"
                disabled={locked}
                dialog={(onClose) => <RegisterDialog from={shown} onClose={onClose} />}
              >
                New version
              </DialogButton>
            </>
          )
        }
      />
      <Loaded load={load} what="this subject" needs="Describe on its topic" framed>
        {(loaded) => <Details {...loaded} />}
      </Loaded>
    </>
  );
}
