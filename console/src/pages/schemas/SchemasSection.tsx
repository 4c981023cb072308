// #/schemas and #/schemas/SUBJECT.
import "./schemas.css";
import { DialogButton } from "../../components/DialogButton";
import { Card, PageHeader } from "../../components/Layout";
import { LongTable } from "../../components/Pager";
import { SearchBox } from "../../components/SearchBox";
import { Empty, Loaded } from "../../components/States";
import { useLoad } from "../../lib/load";
import { useQueryState } from "../../lib/router";
import { useColumns } from "./columns";
import { RegisterDialog } from "./RegisterDialog";
import { get, useSource } from "./registry";
import { SubjectPage } from "./SubjectPage";

const POLL_MS = 5000;

function SubjectList() {
  const { prefix, locked } = useSource();
  const load = useLoad((signal) => get<string[]>(`${prefix}/subjects`, signal), [prefix], {
    pollMs: POLL_MS,
  });
  const columns = useColumns(prefix);
  const [search, setSearch] = useQueryState("search");
  return (
    <>
      <PageHeader
        title="Schemas"
        description={
          locked ? (
            <>
              From the external registry of <code>confluent.schema.registry.url</code>.
            </>
          ) : (
            <>
              Set <code>schema.registry.url</code> to{" "}
              <code>{new URL("registry", location.href).href}</code>.
            </>
          )
        }
        actions={
          <DialogButton
            needs={["WRITE", "TOPIC"]}
            kind="primary"
            icon="plus"
            disabled={locked}
            dialog={(onClose) => <RegisterDialog onClose={onClose} />}
          >
            Register schema
          </DialogButton>
        }
      />
      <Card
        title="Subjects"
        actions={<SearchBox label="Search subjects" value={search} onChange={setSearch} />}
      >
        <Loaded load={load} what="the subjects" needs="Describe on their topics">
          {(names) => (
            <LongTable
              label="Subjects"
              columns={columns}
              rows={names.filter((name) => name.toLowerCase().includes(search.toLowerCase()))}
              rowKey={(name) => name}
              empty={
                <Empty icon="schemas" title={search ? "No matching subjects" : "No schemas"}>
                  Serializers register their schema with the first record.
                </Empty>
              }
            />
          )}
        </Loaded>
      </Card>
    </>
  );
}

export function SchemasSection({
  segments: [subject, version = "latest"],
}: {
  segments: string[];
}) {
  return subject === undefined ? (
    <SubjectList />
  ) : (
    <SubjectPage subject={subject} version={version} />
  );
}
