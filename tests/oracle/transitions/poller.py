"""A thread that sends raw requests to a cluster, and records each response."""

import itertools
import threading
import traceback

from client import LOST, Client

from transitions.history import RETRIABLE, errors_in

PAUSE_S = 0.02
# Longer than any pause of a node, so that no request is sent again while a node still has it.
TIMEOUT_S = 120


class Stopped(Exception):
    pass


class Poller(threading.Thread):
    """Repeats `script(poller)`. A lost connection ends a round, except within `insist`."""

    def __init__(self, cluster, history, topic_ids, script, node):
        super().__init__(name=f"{script.__name__}{node}", daemon=True)
        self.cluster, self.history, self.topic_ids = cluster, history, topic_ids
        self.script, self.node = script, node
        self.stopping = threading.Event()
        self.clients, self.targets = {}, {}
        self.successes = 0

    def run(self):
        try:
            while True:
                try:
                    self.script(self)
                    self.successes += 1
                except LOST:
                    pass
                self.pause()
        except Stopped:
            pass
        except Exception:
            self.history.require(False, f"{self.name} runs", traceback.format_exc())
        finally:
            for client in self.clients.values():
                client.close()

    def pause(self, seconds=PAUSE_S):
        if self.stopping.wait(seconds):
            raise Stopped

    def call(self, node, request, version, fields):
        """`request` is an API, and may go on with words that set it apart in codes.txt."""
        try:
            if node not in self.clients:
                self.clients[node] = Client(self.cluster[node].port, TIMEOUT_S)
            return self.clients[node].call(request.split()[0], version, **fields)
        except LOST:
            if node in self.clients:
                self.clients.pop(node).close()
            raise

    def probe(self, request, version, usual="NONE", **fields):
        """Asks this poller's node. `usual` is the request's error in a cluster at rest."""
        response = self.call(self.node, request, version, fields)
        self.history.note_errors(request, errors_in(response) - {usual})
        return response

    def insist(self, target, request, version, if_repeated="NONE", **fields):
        """Tries the nodes in turn until one gives a final response. Returns it and its errors.
        `target` names the leader or coordinator, whose node is tried first the next time.
        `if_repeated` is the request's error if an earlier attempt has had its effect."""
        for attempt in itertools.count():
            node = self.targets.setdefault(target, self.node)
            try:
                response = self.call(node, request, version, fields)
            except LOST:
                self.pause()
            else:
                errors = errors_in(response) - ({if_repeated} if attempt else set())
                self.history.note_errors(request, errors)
                if not errors & (RETRIABLE | {"CONCURRENT_TRANSACTIONS"}):
                    return response, errors
                self.pause()
                if errors & {"COORDINATOR_LOAD_IN_PROGRESS", "CONCURRENT_TRANSACTIONS"}:
                    continue
            self.targets[target] = node % len(self.cluster) + 1
