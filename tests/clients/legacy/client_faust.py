"""Faust through the client scenarios: an agent counts its records in a table with a changelog."""

import asyncio
import os
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "python"))

import faust
import scenario
from scenario import matrix_values


async def process(tag, values, folder, codec):
    """Returns the values that the agent got, and the table's count after them."""
    app = faust.App(
        tag,
        broker="kafka://" + sys.argv[1],
        datadir=folder,
        web_enabled=False,
        topic_partitions=1,
        value_serializer="raw",
        stream_recovery_delay=0,
        producer_compression_type=None if codec == "none" else codec,
    )
    topic = app.topic(tag, internal=True)
    counts = app.Table("counts", default=int)
    got = []

    @app.agent(topic)
    async def count(stream):
        async for value in stream:
            counts["all"] += 1
            got.append(value)

    await app.start()
    for value in values:
        await topic.send(value=value)
    async with asyncio.timeout(60):
        while values[-1] not in got:
            await asyncio.sleep(0.02)
    total = counts["all"]
    await app.stop()  # commits
    return got, total


def run(tag, values, total, codec="none"):
    with tempfile.TemporaryDirectory() as folder:
        result = asyncio.run(process(tag, values, folder, codec))
    assert result == (values, total), (len(result[0]), result[1])


def scenario_produce_consume(tag):
    run(tag, matrix_values("v", 100), 100)


def scenario_compression(tag, codec):
    run(tag, matrix_values(codec, 100), 100, codec)


def scenario_committed_write(tag):
    run(tag, matrix_values("v", 7), 7)


def scenario_committed_read(tag):
    """The group resumes behind its offset, and the table is restored from its changelog."""
    run(tag, matrix_values("v", 20)[7:], 20)


if __name__ == "__main__":
    sys.exit(scenario.main(globals()))
