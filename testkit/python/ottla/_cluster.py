"""Starts `ottla dev`, and calls its HTTP API."""

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Mapping
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from typing import Any, Literal
from urllib.parse import quote

from ._program import OttlaError, find_program


class Cluster:
    """A cluster that runs from `start()` to `stop()`, or for a `with` block.

    `topics` are "name" or "name:partitions", `init` is a provisioning file, `config` has broker
    settings, and `sasl` requires a login as a user of that file.
    """

    def __init__(
        self,
        *,
        brokers: int = 1,
        topics: Iterable[str] = (),
        init: str | os.PathLike[str] | None = None,
        config: Mapping[str, str | int | float | bool] | None = None,
        sasl: bool = False,
        port: int = 0,
    ) -> None:
        if isinstance(topics, (str, Mapping)):
            raise TypeError('topics is a list, as in ["orders", "payments:3"]')
        self._words = ["dev", "--json", f"--port={port}", f"--brokers={brokers}"]
        self._words += [f"--topic={topic}" for topic in topics]
        self._words += [f"--init={os.fspath(init)}"] if init is not None else []
        self._words += ["--sasl"] if sasl else []
        for key, value in (config or {}).items():
            text = str(value).lower() if isinstance(value, bool) else value
            self._words.append(f"--override={key}={text}")
        self._process: subprocess.Popen[bytes] | None = None

    def start(self) -> Cluster:
        """Returns when the cluster is ready. The error of a failed start has the broker's log."""
        if self._process is not None:
            return self
        command = [find_program(), *self._words]
        self._stderr = tempfile.TemporaryFile("a+b")
        try:
            # The program ends when its stdin closes, so also if this process is killed.
            self._process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._stderr
            )
        except OSError as error:
            self._stderr.close()
            raise OttlaError(f"Cannot run {command[0]}: {error}") from error
        assert self._process.stdout is not None
        try:
            self._ready: dict[str, Any] = json.loads(self._process.stdout.readline())
        except ValueError:
            raise OttlaError(f"Ottla did not start:\n{self._end()}") from None
        except BaseException:
            self._end()
            raise
        return self

    def stop(self) -> None:
        """Ends all nodes and deletes their data. Any warnings of the program go to stderr."""
        sys.stderr.write(self._end())

    def _end(self) -> str:
        process, self._process = self._process, None
        if process is None:
            return ""
        process.terminate()
        process.communicate()
        with self._stderr as messages:
            messages.seek(0)
            return messages.read().decode(errors="replace")

    def __enter__(self) -> Cluster:
        return self.start()

    def __exit__(self, *_: object) -> None:
        self.stop()

    def _get(self, key: str) -> Any:
        if self._process is None:
            raise OttlaError("The cluster is not running.")
        return self._ready[key]

    def _call(self, method: str, path: str, body: object = None) -> Any:
        with closing(HTTPConnection(self.http_url.removeprefix("http://"), timeout=90)) as http:
            http.request(method, "/api/v1" + path, None if body is None else json.dumps(body))
            response = http.getresponse()
            result = json.load(response)
        if response.status >= 300:
            raise OttlaError(result["error"]["message"])
        return result

    @property
    def bootstrap_servers(self) -> str:
        return str(self._get("bootstrap_servers"))

    def get_bootstrap_server(self) -> str:
        """`bootstrap_servers` under its name in Testcontainers."""
        return self.bootstrap_servers

    @property
    def http_url(self) -> str:
        """The console and the HTTP API."""
        return str(self._get("http_url"))

    @property
    def schema_registry_url(self) -> str:
        return str(self._get("schema_registry_url"))

    @property
    def nodes(self) -> list[Node]:
        return [Node(self, fields) for fields in self._get("nodes")]

    def leader(self, topic: str, partition: int = 0) -> Node:
        """Waits until a running node leads the partition."""
        return Node(self, self._call("GET", f"/leaders/{quote(topic, safe='')}/{partition}"))

    def inject(
        self,
        api: str,
        *,
        error: str | None = None,
        delay_ms: int | None = None,
        disconnect: Literal["before", "after"] | None = None,
        count: int = 1,
        node: int | None = None,
        topic: str | None = None,
        partition: int | None = None,
        group: str | None = None,
        transactional_id: str | None = None,
        client_id: str | None = None,
    ) -> Fault:
        """Injects a fault into the next `count` matching requests, or for -1 into all."""
        fault = {key: value for key, value in locals().items() if key != "self"}
        return Fault(self, self._call("POST", "/faults", fault)["id"])

    def clear_faults(self) -> None:
        self._call("DELETE", "/faults")


class Node:
    """A broker. Each action returns when it has taken effect."""

    def __init__(self, cluster: Cluster, fields: Mapping[str, Any]) -> None:
        self._cluster = cluster
        self._log = Path(fields["log"])
        self.id: int = fields["id"]
        self.address: str = fields["address"]

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Node) and self.address == other.address

    def __hash__(self) -> int:
        return hash(self.address)

    def __repr__(self) -> str:
        return f"<Node {self.id} at {self.address}>"

    def _act(self, action: str) -> None:
        self._cluster._call("POST", f"/nodes/{self.id}/{action}")

    def stop(self) -> None:
        """A controlled shutdown."""
        self._act("stop")

    def kill(self) -> None:
        """A crash."""
        self._act("kill")

    def freeze(self) -> None:
        """The node keeps its connections, and responds to nothing until `resume()`."""
        self._act("freeze")

    def resume(self) -> None:
        self._act("resume")

    def start(self) -> None:
        """Starts it again, with its port and data."""
        self._act("start")

    def restart(self) -> None:
        self._act("restart")

    def log(self) -> str:
        return self._log.read_text(encoding="utf-8", errors="replace")


class Fault:
    """An injected fault. The end of a `with` block removes it."""

    def __init__(self, cluster: Cluster, fault_id: int) -> None:
        self._cluster = cluster
        self._path = f"/faults/{fault_id}"
        self._removed: dict[str, int] | None = None

    @property
    def hits(self) -> int:
        """The number of requests that it has hit; also known after `remove()`."""
        return (self._removed or self._cluster._call("GET", self._path))["hits"]

    def remove(self) -> None:
        self._removed = self._removed or self._cluster._call("DELETE", self._path)

    def __enter__(self) -> Fault:
        return self

    def __exit__(self, *_: object) -> None:
        self.remove()
