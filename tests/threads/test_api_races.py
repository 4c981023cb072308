#!/usr/bin/env python3
"""The JSON API's threads under ThreadSanitizer, which ends a broker at a data race."""

import os
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import metrics
from http_api import Api
from sasl import sasl_broker

USERS = [f"user{number}" for number in range(10)]  # more than the pool keeps
PATHS = ("/cluster", "/stats", "/delayed", "/groups?details=true", "/topics?details=true")


def work(api, number):
    api.post("/topics/t/records", records=[{"key": number, "value": {"n": number}}])
    assert len(api.read_all("t", field="n", equals=number)) == 1
    api.get(PATHS[number % len(PATHS)])


def test_concurrent_requests_have_no_data_race():
    with sasl_broker(metrics.listener() | {"ottla.shards": 4}, USERS) as broker:
        apis = [Api(broker, user) for user in USERS]
        apis[0].post("/topics", name="t", partitions=4)
        with ThreadPoolExecutor(12) as pool:
            list(pool.map(work, apis * 6, range(60)))
        assert len(apis[0].read_all("t")) == 60


if __name__ == "__main__":
    cases.main("threads", globals())
