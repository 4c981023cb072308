"""The rules on the layers of the program. Each takes the tree and yields (path, line, message)."""

import posixpath
import re
from collections.abc import Iterator

from tree import Source

Tree = dict[str, Source]
Violation = tuple[str, int, str]

# Lowest first. A file may include its own layer and those before it. A sub-folder belongs to
# the layer of its parent unless it is listed.
LAYERS = (
    "broker/config/",
    "broker/metadata/",
    "broker/security/",
    "broker/authorizer/",
    "broker/quota/",
    "broker/controller/",
    "broker/coordinator/common/",
    "broker/coordinator/group/",
    "broker/coordinator/transaction/",
    "broker/coordinator/share/",
    "broker/data_dir.h",
    "broker/feature.h",
    "broker/node.h",
    "broker/net/",
    "broker/peer/",
    "broker/store/",
    "broker/replica/",
    "broker/diagnostics/",
    "broker/coordinator/",
    "broker/request/",
    "broker/quorum/",
    "broker/gaps/",
    "broker/share_state/",
    "broker/retention/",
    "broker/rewind/",
    "broker/api/",
    "client/util/",
    "client/",
    "client/admin/",
    "client/provision/",
    "client/zookeeper/",
    "client/redpanda/",
    "features/all.h",
    "features/http/",
    "features/consumption/",
    "features/queues/partition/",
    "features/queues/",
    "features/backup/",
    "features/balance/",
    "features/mirror/",
    "features/mirror/copy/",
    "features/mirror/feature.c",
    "features/mqtt/coordinator/",
    "features/mqtt/",
    "features/mqtt/api/",
    "features/mqtt/listener/",
    "features/mqtt/feature.c",
    "features/registry/",
    "features/http_api/",
    "features/rest_proxy/",
    "server/",
    "cli/takeover/",
    "cli/command/",
    "cli/records/",
    "cli/",
    "cli/tools/",
    "cli/shortcuts/",
    "cli/redpanda/",
    "cli/help",
    "cli/main.c",
)
# Clients of any Kafka broker: these include nothing of broker/.
CLIENT_LAYERS = {"client/util/", "client/", "client/admin/", "cli/command/", "cli/tools/"}
CLIENT_LAYERS |= {"client/provision/", "client/zookeeper/", "cli/records/", "cli/shortcuts/"}
CLIENT_LAYERS |= {"client/redpanda/"}
# A service runs in the broker's process as a Kafka client, and includes only these of the node.
SERVICES = {"features/mirror/copy/", "features/registry/", "features/http_api/"}
SERVICES |= {"features/rest_proxy/"}
SERVICE_INTERFACES = {"features/http/api/call.h", "broker/security/node_security.h"}
SERVICE_INTERFACES |= {"features/mirror/host.h"}
NODE_FOLDERS = ("broker/", "features/", "server/")
LAYERED_FOLDERS = ("broker", "client", "features", "server", "cli")
GENERATED_OUTSIDE_LAYERS = {"broker/version.h"}
# These reach a partition's log only through broker/replica/read.h.
READER_FOLDERS = ("broker/api/", "features/")
REPLICA = "broker/replica/"
JOBS = REPLICA + "jobs/"
MOST_REPLICA_HEADERS = 12
# Lower this when a planted bug becomes a patch. Never raise it.
MOST_PLANTED_USES = 100


def layer_of(path: str) -> int | None:
    """The position in LAYERS of the longest prefix of the path."""
    prefixes = [layer for layer in LAYERS if path.startswith(layer)]
    return LAYERS.index(max(prefixes, key=len)) if prefixes else None


def is_kept_out(source: str, layer: str, path: str) -> bool:
    """Whether the file may not include the path, although that is in a lower layer."""
    if layer in CLIENT_LAYERS:
        return path.startswith(NODE_FOLDERS)
    if layer in SERVICES:
        return path.startswith(NODE_FOLDERS) and not path.startswith(
            (*SERVICES, *SERVICE_INTERFACES)
        )
    if source.startswith("server/") and source != "server/feature_list.c":
        return path.startswith(("features/", "client/"))
    is_client = path.startswith("client/") and not path.startswith("client/util/")
    return is_client and source.startswith("features/")


def layer_order(tree: Tree) -> Iterator[Violation]:
    """No file includes a layer above its own, and clients and services stay out of the node."""
    for source in tree.values():
        if not source.is_c or source.folder not in LAYERED_FOLDERS:
            continue
        own = layer_of(source.path)
        if own is None:
            yield source.path, 1, "is in no layer: add its folder to LAYERS in tests/tidy/layers.py"
            continue
        for number, path in source.includes():
            if path.split("/")[0] not in LAYERED_FOLDERS or path in GENERATED_OUTSIDE_LAYERS:
                continue
            other = layer_of(path)
            if other is None or other > own or is_kept_out(source.path, LAYERS[own], path):
                yield source.path, number, f"{LAYERS[own]} must not include {path}"


def one_read(tree: Tree) -> Iterator[Violation]:
    """No reader uses a partition's log directly, where it would miss the remote tier."""
    for source in tree.values():
        if source.is_c and source.path.startswith(READER_FOLDERS):
            for number, line in enumerate(source.code.splitlines(), start=1):
                if re.search(r"->\s*log\b|\bpartition_log_\w+\(", line):
                    yield source.path, number, f"uses a partition's log: call {REPLICA}read.h"


def one_guard(tree: Tree) -> Iterator[Violation]:
    """Only Kafka's tools delete topics or records without client/admin/guards.h."""
    for source in tree.values():
        is_exempt = source.path.startswith(("client/admin/", "cli/tools/"))
        if source.is_c and source.is_product and not is_exempt:
            for number, line in enumerate(source.code.splitlines(), start=1):
                if re.search(r"\badmin_delete_(topics|records)\(", line):
                    yield source.path, number, "passes no guard: call client/admin/guards.h"


def is_replica_interface(path: str) -> bool:
    return path.endswith(".h") and posixpath.dirname(path) + "/" == REPLICA


def closed_replica(tree: Tree) -> Iterator[Violation]:
    """Other layers see only a few headers of the replica, in which its structs are opaque."""
    count = sum(map(is_replica_interface, tree))
    if count > MOST_REPLICA_HEADERS:
        yield REPLICA, 0, f"{count} public headers, at most {MOST_REPLICA_HEADERS}"
    for source in tree.values():
        is_public = is_replica_interface(source.path)
        is_inside = source.path.startswith(REPLICA) and not is_public
        if not source.is_c or not source.is_product or is_inside:
            continue
        for number, path in source.includes():
            if path.startswith(REPLICA) and not is_replica_interface(path):
                yield source.path, number, f"{path} is private to {REPLICA}"
        for number, line in enumerate(source.code.splitlines(), start=1):
            if is_public and re.match(r"struct (group|partition|replicas) \{", line):
                yield source.path, number, "defines a struct that must stay opaque"


def closed_jobs(tree: Tree) -> Iterator[Violation]:
    """Only replicas.c, which runs the replica's jobs, includes more of them than jobs.h."""
    for source in tree.values():
        if not source.is_c or not source.is_product:
            continue
        if source.path.startswith(JOBS) or source.path == REPLICA + "replicas.c":
            continue
        for number, path in source.includes():
            if path.startswith(JOBS) and path != JOBS + "jobs.h":
                yield source.path, number, f"{path} is private to {JOBS}"


def one_life_cycle(tree: Tree) -> Iterator[Violation]:
    """Only group_state.c uses the fields of a replica's state. Others call its functions."""
    own = (REPLICA + "core/group_state.c", REPLICA + "core/group_state.h")
    use = r"\bstate\.(phase|reason|cause)\b|\bgroup->state\b|\bGROUP_(ON|OFF)LINE\b"
    for source in tree.values():
        if source.is_c and source.path.startswith(REPLICA) and source.path not in own:
            for number, line in enumerate(source.code.splitlines(), start=1):
                if re.search(use, line):
                    yield source.path, number, f"uses a replica's state: call {own[1]}"


def planted_bugs(tree: Tree) -> Iterator[Violation]:
    """Product code gets no new planted bug."""
    uses = sum(
        len(re.findall(r"\bplanted\(", source.code))
        for source in tree.values()
        if source.is_product and source.folder != "base"
    )
    if uses > MOST_PLANTED_USES:
        message = "write a new one as a patch, in tests/sim/mutants"
        yield "(product)", 0, f"{uses} planted bugs, at most {MOST_PLANTED_USES}: {message}"
