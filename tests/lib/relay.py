"""A TCP relay on loopback whose connections a test can break."""

import contextlib
import socket
import threading


class Relay:
    """Forwards connections from its own `port` to `target_port`, which may be set later."""

    def __init__(self):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.target_port = None
        self.accepted = 0
        self.streams = None  # set it to a list to record the bytes of each direction
        self.is_cut = False
        self.drops_responses = False
        self.sockets = []
        self.swallowed = set()
        self.lock = threading.Lock()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                self.forward(self.listener.accept()[0])

    def forward(self, near):
        with self.lock:
            far = socket.socket()
            if self.is_cut or far.connect_ex(("127.0.0.1", self.target_port)) != 0:
                near.close()
                far.close()
                return
            self.accepted += 1
            self.sockets += [near, far]
            for source, sink in ((near, far), (far, near)):
                sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=self.copy, args=(source, sink), daemon=True).start()

    def has_carried(self, text):
        return any(text in stream for stream in self.streams)

    def copy(self, source, sink):
        stream = bytearray()
        if self.streams is not None:
            self.streams.append(stream)
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if self.streams is not None:
                    stream += data
                if source in self.swallowed:
                    continue
                if not (self.drops_responses and source.getsockname()[1] != self.port):
                    sink.sendall(data)
        with contextlib.suppress(OSError):
            if source not in self.swallowed:
                sink.shutdown(socket.SHUT_RDWR)

    def cut(self):
        """Breaks all connections, and closes new ones until mend()."""
        with self.lock:
            self.is_cut = True
            for one in self.sockets:
                with contextlib.suppress(OSError):
                    one.shutdown(socket.SHUT_RDWR)

    def swallow(self):
        """The present connections stay open and carry nothing more, as behind a proxy whose other
        host has died. New ones work."""
        with self.lock:
            self.swallowed.update(self.sockets)

    def mend(self):
        self.is_cut = False

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        self.cut()
        self.listener.shutdown(socket.SHUT_RDWR)
        for one in (self.listener, *self.sockets):
            one.close()
