// One section of the manual's page on findings, which the broker serves with the console.
import { Card, PageHeader } from "../../components/Layout";
import { NotFound } from "../../components/NotFound";
import { Loaded } from "../../components/States";
import { formatWords } from "../../lib/format";
import { useLoad } from "../../lib/load";
import { href } from "../../lib/router";

async function sectionOf(check: string, signal: AbortSignal): Promise<string[]> {
  const response = await fetch("console/findings.txt", { signal });
  if (!response.ok) {
    throw new Error(`The broker responded with status ${response.status}.`);
  }
  const sections = (await response.text()).split(/^#+ /m);
  const found = sections.find((section) => section.startsWith(`${check}\n`));
  return found?.trim().split("\n\n").slice(1) ?? [];
}

/** The sections have only paragraphs, code and links. Other pages of the manual are named. */
function Paragraph({ text }: { text: string }) {
  const plain = text
    .replace(/\[([^\]]*)\]\(#[^)]*\)/g, "$1")
    .replace(/\[([^\]]*)\]\(([^)#]*)[^)]*\)/g, "$1 (`docs/reference/$2`)")
    .replaceAll("reference/../", "");
  return (
    <p>{plain.split("`").map((part, i) => (i % 2 === 1 ? <code key={i}>{part}</code> : part))}</p>
  );
}

export function Remedy({ check }: { check: string }) {
  const load = useLoad((signal) => sectionOf(check, signal), [check]);
  if (load.data?.length === 0) {
    return <NotFound />;
  }
  return (
    <>
      <PageHeader title={formatWords(check)} parent={{ label: "Doctor", href: href("/doctor") }} />
      <Card padded>
        <Loaded load={load} what="the remedy">
          {(paragraphs) => (
            <div class="remedy">
              {paragraphs.map((text) => (
                <Paragraph key={text} text={text} />
              ))}
            </div>
          )}
        </Loaded>
      </Card>
    </>
  );
}
