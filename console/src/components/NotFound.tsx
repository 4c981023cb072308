import { href } from "../lib/router";
import { Card, PageHeader } from "./Layout";
import { Empty } from "./States";

export function NotFound() {
  return (
    <>
      <PageHeader title="Page not found" />
      <Card>
        <Empty icon="search" title="The console has no page at this address">
          <a href={href("/")}>Go to the overview</a>
        </Empty>
      </Card>
    </>
  );
}
