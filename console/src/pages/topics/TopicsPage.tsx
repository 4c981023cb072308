import "./topics.css";
import { TopicList } from "./TopicList";
import { TopicPage } from "./TopicPage";

export function TopicsPage({ segments: [name, tab = "messages"] }: { segments: string[] }) {
  return name === undefined ? <TopicList /> : <TopicPage key={name} name={name} tab={tab} />;
}
