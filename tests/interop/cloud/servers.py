"""Imitations of the providers' servers on loopback. They verify and record what they receive."""

import base64
import contextlib
import http.server
import json
import re
import socket
import socketserver
import struct
import threading
from urllib.parse import parse_qsl, urlsplit

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

SASL_HANDSHAKE, SASL_AUTHENTICATE, SASL_AUTHENTICATION_FAILED = 17, 36, 58


def unbase64(text):
    return base64.urlsafe_b64decode(text + "==")


def secret_of(key):
    return f"secret/of+{key}"


def session_of(key):
    """Keys that start with ASIA are temporary, as at AWS."""
    return f"session/of+{key}==" if key.startswith("ASIA") else None


def sigv4(credential, date, method, query, headers, body):
    """The signature that botocore computes."""
    key, _, region, service, _ = credential.split("/")
    signer = SigV4Auth(Credentials(key, secret_of(key)), service, region)
    request = AWSRequest(method, f"https://{headers['host']}/", headers, body, query)
    request.context["timestamp"] = date
    canonical = signer.canonical_request(request)
    return signer.signature(signer.string_to_sign(request, canonical), request)


def verify_presigned(host, query):
    """Returns the access key and the region."""
    signature, credential = query.pop("X-Amz-Signature"), query["X-Amz-Credential"]
    key, _, region, service, _ = credential.split("/")
    assert (service, query["Action"]) == ("kafka-cluster", "kafka-cluster:Connect")
    assert query.get("X-Amz-Security-Token") == session_of(key)
    expected = sigv4(credential, query["X-Amz-Date"], "GET", query, {"host": host}, b"")
    assert signature == expected, "wrong signature"
    return key, region


def verify_msk_payload(message):
    fields = json.loads(message)
    assert fields.pop("version") == "2020_10_22" and fields.pop("user-agent")
    assert fields.pop("host") == "127.0.0.1" and all(name.islower() for name in fields)
    query = {name.title().replace("headers", "Headers"): fields[name] for name in fields}
    return verify_presigned("127.0.0.1", query)


def verify_msk_token(token):
    url = urlsplit(unbase64(token).decode())
    query = dict(parse_qsl(url.query))
    assert query.pop("User-Agent") and "=" not in token
    key, region = verify_presigned(url.netloc, query)
    assert url[:3] == ("https", f"kafka.{region}.amazonaws.com", "/")
    return key, region


def verify_sts(request):
    """Returns the access key and the region."""
    pattern = r"AWS4-HMAC-SHA256 Credential=(\S+), SignedHeaders=(\S+), Signature=(\w+)"
    credential, names, signature = re.fullmatch(pattern, request.headers["Authorization"]).groups()
    headers = {name: request.headers[name] for name in names.split(";")}
    key, _, region, service, _ = credential.split("/")
    assert service == "sts" and headers.get("x-amz-security-token") == session_of(key)
    assert signature == sigv4(credential, headers["x-amz-date"], "POST", {}, headers, request.body)
    return key, region


class Server(socketserver.ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 64

    def __init__(self, handler, tls=None):
        super().__init__(("127.0.0.1", 0), handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.received = []
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Web(http.server.BaseHTTPRequestHandler):
    """Serves server.routes, which maps "METHOD PATH" to a body or to (status, body, *headers).
    A list of those is served in order, and its last one repeatedly."""

    def respond(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.form = dict(parse_qsl(self.body.decode()))
        self.server.received.append(self)
        route = self.server.routes.get(f"{self.command} {self.path}", (404, ""))
        if isinstance(route, list):
            route = route.pop(0) if len(route) > 1 else route[0]
        status, body, *headers = route if isinstance(route, tuple) else (200, route)
        body = (body if isinstance(body, str) else json.dumps(body)).encode()
        self.send_response(status)
        for name, value in headers:
            self.send_header(name, value)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = do_PUT = respond

    def log_message(self, *_):
        pass


def read_frame(stream):
    size = stream.read(4)
    if not size:
        raise ConnectionResetError
    return size + stream.read(int.from_bytes(size))


def compact(data):
    assert len(data) < 127
    return bytes([len(data) + 1]) + data


class Gateway(socketserver.StreamRequestHandler):
    """Handles SASL itself and relays all other requests to the plaintext server.broker.

    Records (access key, region) for AWS_MSK_IAM, and (token, *extensions) for OAUTHBEARER.
    """

    def handle(self):
        broker = socket.create_connection(self.server.broker)
        with broker, broker.makefile("rb") as responses, contextlib.suppress(ConnectionError):
            while True:
                frame = read_frame(self.rfile)
                api, _, correlation_id, client_id_len = struct.unpack_from(">hhih", frame, 4)
                if api in (SASL_HANDSHAKE, SASL_AUTHENTICATE):
                    step = self.handshake if api == SASL_HANDSHAKE else self.authenticate
                    body = step(frame[14 + client_id_len :])
                    self.wfile.write(struct.pack(">ii", len(body) + 4, correlation_id) + body)
                else:
                    broker.sendall(frame)
                    self.wfile.write(read_frame(responses))

    def handshake(self, body):
        self.mechanism = body[2:]
        return struct.pack(">hi", 0, 1) + body

    def authenticate(self, body):
        # Version 2: the header's tags, a varint length, the message and the body's tags.
        message = re.fullmatch(rb"\0[\x80-\xff]*.(.*)\0", body, re.DOTALL)[1].decode()
        try:
            code, error, response = 0, b"", self.verify(message)
        except AssertionError as failure:
            code, error, response = SASL_AUTHENTICATION_FAILED, str(failure).encode(), b""
        return struct.pack(">xh", code) + compact(error) + compact(response) + bytes(9)

    def verify(self, message):
        if self.mechanism == b"AWS_MSK_IAM":
            self.server.received.append(verify_msk_payload(message))
            return b'{"version":"2020_10_22","request-id":"1"}'
        match = re.fullmatch("n,,\1auth=Bearer ([!-~]+)\1((?:[A-Za-z]+=[ -~]+\1)*)\1", message)
        assert self.mechanism == b"OAUTHBEARER" and match, "malformed message"
        self.server.received.append((match[1], *match[2].split("\1")[:-1]))
        return b""
