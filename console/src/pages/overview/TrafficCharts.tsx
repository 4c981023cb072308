import { Chart, type Series } from "../../components/Chart";
import { Card } from "../../components/Layout";
import { formatByteRate, formatBytes, formatCompact, formatDuration } from "../../lib/format";
import type { Sample } from "./traffic";

const DISK_LINES_MAX = 6;

const formatRate = (count: number) => `${formatCompact(count)}/s`;

/** One line for each of the brokers with the least free space. */
function diskSeries(samples: Sample[]): Series[] {
  return [...(samples.at(-1)?.brokers ?? [])]
    .sort((a, b) => a.disk_free_bytes - b.disk_free_bytes)
    .slice(0, DISK_LINES_MAX)
    .sort((a, b) => a.id - b.id)
    .map(({ id }) => ({
      label: `Broker ${id}`,
      values: samples.map(({ usedBytes }) => usedBytes[id] ?? null),
    }));
}

export function TrafficCharts({ samples }: { samples: Sample[] }) {
  const line = (
    label: string,
    name: Exclude<keyof Sample, "brokers" | "complete" | "usedBytes">,
  ): Series => ({
    label,
    values: samples.map((sample) => sample[name]),
  });
  const charts = [
    {
      label: "Throughput",
      series: [line("In", "bytesIn"), line("Out", "bytesOut")],
      format: formatByteRate,
      binary: true,
    },
    { label: "Records", series: [line("Produced", "recordsIn")], format: formatRate },
    {
      label: "Produce latency",
      series: [line("Median", "medianMs"), line("99th percentile", "p99Ms")],
      format: formatDuration,
    },
    {
      label: "File system used, by all programs",
      series: diskSeries(samples),
      format: formatBytes,
      binary: true,
    },
  ];
  const times = samples.map(({ timeMs }) => timeMs);
  return (
    <div class="overview-charts">
      {charts.map((chart) => (
        <Card key={chart.label} title={chart.label} padded>
          <Chart {...chart} times={times} />
        </Card>
      ))}
    </div>
  );
}
