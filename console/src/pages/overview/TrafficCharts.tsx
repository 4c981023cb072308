import { Chart, type Series } from "../../components/Chart";
import { Card } from "../../components/Layout";
import { formatBytes, formatCompact, formatDuration } from "../../lib/format";
import type { BrokerCounters, Sample } from "./traffic";

const DISK_LINES_MAX = 6;

const formatByteRate = (bytes: number) => `${formatBytes(bytes)}/s`;
const formatRate = (count: number) => `${formatCompact(count)}/s`;
const usedBytes = (broker: BrokerCounters) => broker.disk_size_bytes - broker.disk_free_bytes;

/** One line for each of the brokers with the least free space. */
function diskSeries(samples: Sample[]): Series[] {
  return [...(samples.at(-1)?.brokers ?? [])]
    .sort((a, b) => a.disk_free_bytes - b.disk_free_bytes)
    .slice(0, DISK_LINES_MAX)
    .sort((a, b) => a.id - b.id)
    .map(({ id }) => ({
      label: `Broker ${id}`,
      values: samples.map(({ brokers }) => {
        const broker = brokers.find((one) => one.id === id);
        return broker ? usedBytes(broker) : null;
      }),
    }));
}

export function TrafficCharts({ samples }: { samples: Sample[] }) {
  const line = (label: string, name: Exclude<keyof Sample, "brokers" | "complete">): Series => ({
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
    { label: "Disk used", series: diskSeries(samples), format: formatBytes, binary: true },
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
