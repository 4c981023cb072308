"""A source with the request versions of Kafka 2.0, whose one partition a test writes byte by byte.

It serves the logs that a real broker cannot be made to have in a test: offsets beyond 2^32, gaps
between large batches, corrupt batches and old message formats.
"""

import contextlib
import socketserver
import struct
import threading
import time

import wire

TOPIC = "scripted"
APIS = {
    1: ("Fetch", 8),
    2: ("ListOffsets", 3),
    3: ("Metadata", 6),
    16: ("ListGroups", 2),
    18: ("ApiVersions", 4),
    32: ("DescribeConfigs", 2),
}


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError):
            while head := self.rfile.read(4):
                reader = wire.Reader(self.rfile.read(struct.unpack(">i", head)[0]))
                key, version, correlation = struct.unpack(">hh4s", reader.take(8))
                reader.take(reader.fixed("h"))
                name = APIS[key][0]
                request, response = (wire.MESSAGES[name + end] for end in ("Request", "Response"))
                is_flexible = request.flexible(version)
                reader.take(int(is_flexible))
                fields = self.server.respond(
                    name, reader.fields(request.fields, version, is_flexible)
                )
                body = correlation + wire.encode_fields(
                    fields, response.fields, version, is_flexible
                )
                self.wfile.write(struct.pack(">i", len(body)) + body)


class ScriptedSource(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, start=0, configs=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.port = self.server_address[1]
        self.bootstrap = f"127.0.0.1:{self.port}"
        self.start = self.end = start
        self.configs = configs or {}
        self.batches = []  # (next offset, bytes)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def append(self, data, gap=0):
        """Appends a batch of one record."""
        self.batches.append((self.end + gap + 1, struct.pack(">q", self.end + gap) + data[8:]))
        self.end += gap + 1

    def log(self):
        return b"".join(data for _, data in self.batches)

    def fetch(self, asked):
        offset, end, records = asked["fetchOffset"], self.end, bytearray()
        if not self.start <= offset <= end:
            return {"errorCode": 1, "highWatermark": -1}
        for next_offset, data in self.batches:
            if offset < next_offset <= end and len(records) < asked["partitionMaxBytes"]:
                records += data
        if not records:
            time.sleep(0.02)
        return {"highWatermark": end, "logStartOffset": self.start, "records": bytes(records)}

    def respond(self, name, request):
        if name == "ApiVersions":
            return {"apiKeys": [{"apiKey": key, "maxVersion": v} for key, (_, v) in APIS.items()]}
        if name == "Metadata":
            return {
                "brokers": [{"host": "127.0.0.1", "port": self.port}],
                "topics": [{"name": TOPIC, "partitions": [{}]}],
            }
        if name == "DescribeConfigs":
            rows = [{"name": k, "value": v, "configSource": 1} for k, v in self.configs.items()]
            return {"results": [{"resourceType": 2, "resourceName": TOPIC, "configs": rows}]}
        if name == "ListGroups":
            return {}
        asked = request["topics"][0]["partitions"][0]
        if name == "Fetch":
            return {"responses": [{"topic": TOPIC, "partitions": [self.fetch(asked)]}]}
        offset = self.start if asked["timestamp"] == -2 else self.end
        return {"topics": [{"name": TOPIC, "partitions": [{"offset": offset}]}]}
