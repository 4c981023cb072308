"""Draws the SVG plots of the manual. bench/report runs it in a venv with matplotlib.

usage: plots.py FIGURES_FILE OUTPUT_DIRECTORY svg|png

The plots have an opaque white background, so that they are legible on dark pages too.
"""

import csv
import os
import statistics
import sys
from typing import Any

import matplotlib
from matplotlib.figure import Figure
from matplotlib.ticker import NullLocator

from headlines import COSTS, RATES, RETENTION, Headline, History

# mypy takes the module of the same name in tests/lib for this one.
from results import CURVES, SERIES, STARVED_BUSY  # type: ignore[attr-defined]

BLUE, ORANGE, GREY, GRID = "#1f6fb4", "#c8570f", "#555555", "#e4e4e4"
BROKERS = {"ottla": ("Ottla", BLUE), "kafka": ("Kafka", ORANGE)}
CURVE_BROKERS = BROKERS | {
    "kafka_synced": ("Kafka with syncs", "#7a3e9d"),
    "baseline": ("baseline", GREY),
}
MARKERS = {"disk": "s", "null server": "D"}
TICKS = (0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50, 100)
PANELS = {
    "records_per_s": "records/s",
    "ack_p99_ms": "acknowledgement p99, ms",
    "rss_mb": "RSS, MB",
    "disk_mb": "disk use, MB",
}
STYLE = {
    "svg.fonttype": "none",  # text stays text, which keeps the files small
    "svg.hashsalt": "ottla",  # the same element IDs in every run
    "font.size": 9,
    "font.sans-serif": ["DejaVu Sans", "Verdana", "Arial"],
    "axes.spines.top": False,
    "axes.spines.right": False,
    "axes.axisbelow": True,
    "grid.color": GRID,
    "legend.frameon": False,
}


def add_legend(figure: Figure, *panels: Any) -> None:
    unique: dict[str, Any] = {}
    for axes in panels:
        handles, labels = axes.get_legend_handles_labels()
        unique.update(zip(labels, handles, strict=True))
    figure.legend(unique.values(), unique.keys(), loc="outside lower center", ncols=len(unique))


def draw_ratios(history: History, headlines: list[Headline], title: str) -> Figure | None:
    """One line for each headline: Ottla and its nearest limit, as multiples of Kafka's figure."""
    measured = history.measured(headlines)
    if not measured:
        return None
    figure = Figure(figsize=(7.5, 1.3 + 0.36 * len(measured)), layout="constrained")
    axes = figure.subplots()
    axes.axvline(1, color=ORANGE, linewidth=1.2, label="Kafka")
    drawn = [1.0]
    for y, (headline, row) in enumerate(measured):
        median, low, high = row["ratio_median"], row["ratio_min"], row["ratio_max"]
        axes.errorbar(
            median, y, xerr=[[median - low], [high - median]], fmt="o", markersize=5, color=BLUE,
            capsize=3, label="Ottla: median, min and max",
        )
        axes.annotate(
            f"{median:.2f}", (median, y), (0, 5), textcoords="offset points", ha="center",
            color=BLUE, fontsize=8,
        )
        drawn += [low, high]
        if limits := history.limits(headline, row):
            name, limit = max(limits, key=lambda one: float(one[1]["ratio_median"]))
            drawn.append(median / limit["ratio_median"])
            axes.plot(drawn[-1], y, MARKERS[name], color=GREY, mfc="none", label="limit: " + name)
    axes.set_xscale("log")
    axes.set_xticks(TICKS, [f"{tick:g}×" for tick in TICKS])
    axes.xaxis.set_minor_locator(NullLocator())
    axes.set_xlim(min(value for value in drawn if value > 0) / 1.4, max(drawn) * 1.4)
    axes.set_yticks(range(len(measured)), [headline.label for headline, _ in measured])
    axes.set_ylim(len(measured) - 0.5, -0.8)
    axes.grid()
    figure.suptitle(title, fontsize=10)
    add_legend(figure, axes)
    return figure


def draw_series(path: str) -> Figure | None:
    if not os.path.exists(path):
        return None
    with open(path, newline="") as file:
        samples = list(csv.DictReader(file))
    figure = Figure(figsize=(7.5, 4.2), layout="constrained")
    panels = figure.subplots(2, 2, sharex=True)
    for axes, (column, title) in zip(panels.flat, PANELS.items(), strict=True):
        for broker, (name, color) in BROKERS.items():
            if own := [sample for sample in samples if sample["broker"] == broker]:
                minutes = [float(sample["second"]) / 60 for sample in own]
                axes.plot(minutes, [float(one[column]) for one in own], color=color, label=name)
        axes.set_title(title, loc="left", fontsize=9)
        axes.set_xlim(left=0)
        axes.set_ylim(0, 1.15 * max(float(sample[column]) for sample in samples))
        axes.grid()
    for axes in panels[1]:
        axes.set_xlabel("minutes")
    figure.suptitle("A fixed rate with a consumer, while retention deletes segments", fontsize=10)
    add_legend(figure, panels[0][0])
    return figure


def draw_curve(axes: Any, points: list[dict[str, str]], column: str) -> None:
    """The median of the runs at each rate. A hollow point had no idle CPU time left."""
    for broker, (name, color) in CURVE_BROKERS.items():
        by_rate: dict[int, list[dict[str, str]]] = {}
        for point in points:
            if point["broker"] == broker:
                by_rate.setdefault(int(point["rate"]), []).append(point)
        rates = sorted(by_rate)
        latencies, busy = (
            [statistics.median(float(one[key]) for one in by_rate[rate]) for rate in rates]
            for key in (column, "machine_busy")
        )
        if rates:
            axes.plot(rates, latencies, color=color, label=name)
            faces = ["white" if share >= STARVED_BUSY else color for share in busy]
            axes.scatter(rates, latencies, 16, faces, edgecolors=color, zorder=3)
    axes.axhline(100, color=GREY, linewidth=0.8, linestyle=":")
    axes.set(xscale="log", yscale="log")
    axes.grid()


def draw_curves(path: str) -> Figure | None:
    if not os.path.exists(path):
        return None
    with open(path, newline="") as file:
        points = list(csv.DictReader(file))
    scenarios = sorted({point["scenario"] for point in points})
    figure = Figure(figsize=(7.5, 1 + 2 * len(scenarios)), layout="constrained")
    panels = figure.subplots(len(scenarios), 2, sharex=True, sharey=True, squeeze=False)
    for row, scenario in zip(panels, scenarios, strict=True):
        own = [point for point in points if point["scenario"] == scenario]
        for axes, kind in zip(row, ("publish", "end_to_end"), strict=True):
            draw_curve(axes, own, kind + "_p99_ms")
            axes.set_title(f"{scenario}\n{kind.replace('_', '-')} p99, ms", loc="left", fontsize=9)
    for axes in panels[-1]:
        axes.set_xlabel("records/s")
    figure.suptitle("Latency at a fixed rate; at a hollow point the CPUs were full", fontsize=10)
    add_legend(figure, *panels[:, 0])
    return figure


def main(history_file: str, directory: str, suffix: str, commit: str = "") -> None:
    matplotlib.rcParams.update(STYLE)
    history = History(history_file, commit)
    series = os.path.join(os.path.dirname(history_file), SERIES)
    figures = {
        "rate": draw_ratios(history, RATES, "Rate relative to Kafka (higher is better)"),
        "cpu": draw_ratios(history, COSTS, "Broker CPU time relative to Kafka (lower is better)"),
        "retention": draw_series(series) if history.measured(RETENTION) else None,
        "production": draw_curves(os.path.join(os.path.dirname(history_file), CURVES)),
    }
    os.makedirs(directory, exist_ok=True)
    for name, figure in figures.items():
        if figure is None:
            print(f"# no data for {name}.{suffix}", file=sys.stderr)
            continue
        metadata = {"Date": None, "Creator": None} if suffix == "svg" else None
        figure.savefig(os.path.join(directory, f"{name}.{suffix}"), metadata=metadata, dpi=120)


if __name__ == "__main__":
    main(*sys.argv[1:])
