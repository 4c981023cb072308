// A line chart over time. Its legend shows the values at the pointer, or else the latest.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { formatLocalTime, formatTime, formatZone, UNKNOWN } from "../lib/format";
import { useStore } from "../lib/store";
import { effectiveTheme } from "../lib/theme";

const HEIGHT = 150;
const COLORS = 6;
const MIN_SPAN_MS = 20_000;
const BINARY_STEPS = Array.from({ length: 60 }, (_, power) => 2 ** power);

export interface Series {
  label: string;
  /** One for each time; null leaves a gap. */
  values: (number | null)[];
}

interface ChartProps {
  label: string;
  /** Milliseconds since the epoch, ascending. */
  times: number[];
  series: Series[];
  /** Must keep its identity between renders. */
  format: (value: number) => string;
  /** Puts the grid lines at powers of two, for bytes. */
  binary?: boolean;
}

interface Look extends Pick<ChartProps, "format" | "binary"> {
  seriesCount: number;
  onPoint: (index: number | undefined) => void;
}

/** The indexes of the values between two gaps, which no line would show. */
function lonePoints({ data }: uPlot, seriesIndex: number): number[] {
  const values = Array.from<number | null | undefined>(data[seriesIndex] ?? []);
  return [...values.keys()].filter(
    (at) => values[at] != null && values[at - 1] == null && values[at + 1] == null,
  );
}

function optionsOf(
  host: HTMLElement,
  { format, binary, seriesCount, onPoint }: Look,
): uPlot.Options {
  const style = getComputedStyle(host);
  const token = (name: string) => style.getPropertyValue(name);
  const axis = {
    stroke: token("--text-muted"),
    font: `11px ${style.fontFamily}`,
    ticks: { show: false },
  };
  const lines = Array.from({ length: seriesCount }, (_, index) => {
    const color = token(`--series-${index % COLORS}`);
    const fill = seriesCount <= 2 ? `${color}18` : undefined;
    return {
      stroke: color,
      fill,
      width: 1.75,
      points: { show: false, fill: color, filter: lonePoints },
    };
  });
  return {
    width: host.clientWidth,
    height: HEIGHT,
    ms: 1,
    padding: [8, 4, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    hooks: { setCursor: [(plot) => onPoint(plot.cursor.idx ?? undefined)] },
    scales: {
      x: {
        range: ({ data: [times] }) => {
          const last = times[times.length - 1] ?? Date.now();
          return [Math.min(times[0] ?? last, last - MIN_SPAN_MS), last];
        },
      },
      y: { range: (_plot, _min, max) => [0, max > 0 ? max * 1.15 : 1] },
    },
    axes: [
      {
        ...axis,
        size: 24,
        space: 90,
        grid: { show: false },
        values: (_plot, ticks) => ticks.map((tick) => formatLocalTime(tick).slice(11)),
      },
      {
        ...axis,
        size: 68,
        space: 32,
        incrs: binary ? BINARY_STEPS : undefined,
        grid: { stroke: token("--border"), width: 1 },
        values: (_plot, ticks) => ticks.map((tick) => format(tick)),
      },
    ],
    series: [{}, ...lines],
  };
}

export function Chart({ label, times, series, format, binary }: ChartProps) {
  const host = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<uPlot>();
  const [pointed, setPointed] = useState<number>();
  const theme = useStore(effectiveTheme);
  const seriesCount = series.length;
  const hasData = series.some(({ values }) => values.some((value) => value !== null));

  useLayoutEffect(() => {
    const element = host.current;
    if (element === null) {
      return;
    }
    const options = optionsOf(element, { format, binary, seriesCount, onPoint: setPointed });
    const created = new uPlot(options, undefined, element);
    const observer = new ResizeObserver(() =>
      created.setSize({ width: element.clientWidth, height: HEIGHT }),
    );
    observer.observe(element);
    setPlot(created);
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [format, binary, seriesCount, theme]);

  useLayoutEffect(() => {
    if (plot?.series.length === series.length + 1) {
      plot.setData([times, ...series.map(({ values }) => values)]);
    }
  }, [plot, times, series]);

  return (
    <figure class="chart" aria-label={label}>
      <figcaption class="chart-legend">
        {series.map(({ label, values }, index) => {
          const value = values.at(pointed ?? -1);
          return (
            <span key={label} class={`series-${index % COLORS}`}>
              {label} <strong>{value == null ? UNKNOWN : format(value)}</strong>
            </span>
          );
        })}
        <time>{pointed === undefined ? formatZone() : formatTime(times[pointed]).slice(11)}</time>
      </figcaption>
      <div ref={host} class="chart-plot" />
      {!hasData && <p class="chart-empty muted">No data yet</p>}
    </figure>
  );
}
