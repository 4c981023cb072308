// The route table: each section owns the URLs under its first path segment.
import type { ComponentType } from "preact";
import type { IconName } from "../components/Icon";
import { BackupsPage } from "../pages/backups/BackupsPage";
import { ClientsSection } from "../pages/clients/ClientsSection";
import { ClusterSection } from "../pages/cluster/ClusterSection";
import { DoctorPage } from "../pages/doctor/DoctorPage";
import { GroupsSection } from "../pages/groups/GroupsSection";
import { MirrorsSection } from "../pages/mirrors/MirrorsSection";
import { MqttSection } from "../pages/mqtt/MqttSection";
import { OverviewPage } from "../pages/overview/OverviewPage";
import { SchemasSection } from "../pages/schemas/SchemasSection";
import { SecuritySection } from "../pages/security/SecuritySection";
import { TopicsPage } from "../pages/topics/TopicsPage";
import { TransactionsSection } from "../pages/transactions/TransactionsSection";

export interface Section {
  /** The first segment of the path. */
  id: string;
  label: string;
  icon: IconName;
  /** The key that opens the section after "g". */
  key: string;
  /** Gets the decoded segments after the first. */
  Page: ComponentType<{ segments: string[] }>;
}

// In the order of the navigation.
export const sections: Section[] = [
  { id: "overview", label: "Overview", icon: "overview", key: "o", Page: OverviewPage },
  { id: "topics", label: "Topics", icon: "topics", key: "t", Page: TopicsPage },
  { id: "groups", label: "Groups", icon: "groups", key: "g", Page: GroupsSection },
  { id: "clients", label: "Clients", icon: "link", key: "l", Page: ClientsSection },
  { id: "schemas", label: "Schemas", icon: "schemas", key: "r", Page: SchemasSection },
  {
    id: "transactions",
    label: "Transactions",
    icon: "transactions",
    key: "x",
    Page: TransactionsSection,
  },
  { id: "mqtt", label: "MQTT", icon: "mqtt", key: "q", Page: MqttSection },
  { id: "mirrors", label: "Mirrors", icon: "copy", key: "m", Page: MirrorsSection },
  { id: "backups", label: "Backups", icon: "download", key: "b", Page: BackupsPage },
  { id: "security", label: "Security", icon: "security", key: "s", Page: SecuritySection },
  { id: "cluster", label: "Cluster", icon: "cluster", key: "c", Page: ClusterSection },
  { id: "doctor", label: "Doctor", icon: "check", key: "d", Page: DoctorPage },
];
