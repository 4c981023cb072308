// Links between the console's sections.
import { path } from "../lib/query";
import { href } from "../lib/router";
import { Name } from "./Layout";

export function TopicLink({ name }: { name: string }) {
  return <Name text={name} href={href(path`/topics/${name}`)} />;
}
