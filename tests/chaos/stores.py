"""Object stores that fail on demand. Both kinds have:

    url             for kavka.remote.storage.url
    serve()         once the nodes' network exists; returns the environment of a broker
    down(), slow(), wrong(rng)      context managers, one at a time
    leftovers()     the objects and unfinished uploads, found without the help of kavka
"""

import contextlib
import http.client
import http.server
import os
import threading
import time
from pathlib import Path

import harness
import net

BUCKET = "chaos"
SLOW_S = 1
WRONG_SHARE = 0.3


def flipped(data, rng):
    pos = rng.randrange(len(data))
    return data[:pos] + bytes([data[pos] ^ 1 << rng.randrange(8)]) + data[pos + 1:]


def is_marker(path):
    """It belongs to the cluster, not to a topic."""
    return ".marker" in path.name


def files_below(root):
    return [Path(parent, name) for parent, _, names in os.walk(root) for name in names]


class Directory:
    """It cannot be slow."""

    def __init__(self, directory):
        self.root = Path(directory, "store")
        self.root.mkdir()
        self.url = str(self.root)

    def serve(self):
        return None

    @contextlib.contextmanager
    def down(self):
        away = self.root.rename(self.root.with_name("store-away"))
        yield
        # A broker that starts meanwhile creates an empty directory, which the rename replaces.
        if files_below(self.root):
            raise harness.Failed("a broker has written to a replacement of the directory")
        away.rename(self.root)

    @contextlib.contextmanager
    def wrong(self, rng):
        """Objects are truncated, or have a bit flipped where the format can detect that. Each is
        restored through its descriptor, as a broker may delete it meanwhile."""
        with contextlib.ExitStack() as stack:
            for path in files_below(self.root):
                if path.suffix == ".kavka-upload" or rng.random() > WRONG_SHARE:
                    continue
                with contextlib.suppress(FileNotFoundError):
                    file = stack.enter_context(path.open("r+b"))
                    data = file.read()
                    stack.callback(os.pwrite, file.fileno(), data, 0)
                    if path.suffix == ".log" and rng.random() < 0.7:
                        os.pwrite(file.fileno(), flipped(data, rng), 0)
                    else:
                        file.truncate(len(data) // 2)
            yield

    def leftovers(self):
        return [path for path in files_below(self.root) if not is_marker(path)]


class Handler(http.server.BaseHTTPRequestHandler):
    """Relays a request to MinIO. The Host header is kept, so the signature remains valid."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def relay(self):
        store = self.server.store
        length = int(self.headers.get("Content-Length", 0))
        self.body = self.rfile.read(length)
        if len(self.body) < length or not store.is_up.is_set():
            store.is_up.wait()
            self.close_connection = True
        elif store.rng and store.rng.random() < WRONG_SHARE:
            self.answer_wrongly(store.rng)
        else:
            response = self.forward()
            time.sleep(store.delay_s)
            self.reply(*response)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = relay

    def answer_wrongly(self, rng):
        path, _, query = self.path.partition("?")
        choices = ["overloaded", "unanswered", "cut short"]
        if not query or self.command == "PUT":  # a broker may lack the right to remove uploads
            choices += ["denied"]
        if self.command == "GET" and not query:
            choices += ["missing", *["flipped"] * 3 * path.endswith(".log")]
        elif self.command == "PUT":
            choices += ["discarded"]
        elif self.command == "POST":
            choices += ["error in a success", "unanswered"]
        match rng.choice(choices):
            case "overloaded":
                self.refuse(503, "SlowDown")
            case "denied":
                self.refuse(403, "AccessDenied")
            case "missing":
                self.refuse(404, "NoSuchKey")
            case "error in a success":
                self.refuse(200, "InternalError")
            case "discarded":
                self.reply(200, {"ETag": f'"{"0" * 32}"', "Content-Length": 0}, b"")
            case "unanswered":
                self.forward()
                self.close_connection = True
            case "cut short":
                status, headers, body = self.forward()
                self.reply(status, headers, body[:len(body) // 2])
                self.close_connection = True
            case "flipped":
                status, headers, body = self.forward()
                self.reply(status, headers, flipped(body, rng))

    def forward(self):
        address = self.server.store.minio.address.removeprefix("http://")
        headers = {name: value for name, value in self.headers.items() if name != "Expect"}
        with contextlib.closing(http.client.HTTPConnection(address)) as connection:
            connection.request(self.command, self.path, self.body or None, headers)
            response = connection.getresponse()
            body = response.read()
        headers = dict(response.headers)
        if headers.pop("Transfer-Encoding", None):
            headers["Content-Length"] = len(body)
        return response.status, headers, body

    def refuse(self, status, code):
        body = f"<Error><Code>{code}</Code><Message>injected</Message></Error>".encode()
        self.reply(status, {"Content-Length": len(body)}, b"" if self.command == "HEAD" else body)

    def reply(self, status, headers, body):
        self.send_response_only(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def handle(self):
        with contextlib.suppress(ConnectionError):  # its broker was killed
            super().handle()

    def log_message(self, *_):
        pass


class S3:
    """MinIO, behind a proxy at the bridge of the nodes' network."""

    url = f"s3://{BUCKET}/cluster"

    def __init__(self, directory):
        net.ip("link", "set", "lo", "up")
        self.minio = harness.Minio(Path(directory, "minio")).start(BUCKET)
        self.delay_s, self.rng = 0, None
        self.is_up = threading.Event()
        self.is_up.set()

    def serve(self):
        proxy = http.server.ThreadingHTTPServer((net.BRIDGE, 0), Handler)
        proxy.store = self
        proxy.socket.listen(128)
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        endpoint = f"http://{net.BRIDGE}:{proxy.server_port}"
        return self.minio.environment() | {"AWS_ENDPOINT_URL": endpoint}

    @contextlib.contextmanager
    def down(self):
        """Requests hang, which would delay a broker longer than a refused connection."""
        self.is_up.clear()
        yield
        self.is_up.set()

    @contextlib.contextmanager
    def slow(self):
        self.delay_s = SLOW_S
        yield
        self.delay_s = 0

    @contextlib.contextmanager
    def wrong(self, rng):
        self.rng = rng
        yield
        self.rng = None

    def leftovers(self):
        """MinIO has a file xl.meta for each. It lists unfinished uploads only by their key."""
        data = self.minio.directory / "data"
        return [path.parent for root in (data / BUCKET, data / ".minio.sys/multipart")
                for path in files_below(root) if path.name == "xl.meta"
                and not is_marker(path.parent)]
