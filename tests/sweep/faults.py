"""The ways in which a request can fail, and the proxies that make one fail."""

import collections
import contextlib
import http.client
import re
import socket
import threading
from dataclasses import dataclass

import wire
from harness import HOST

LOST = "lost"  # the server executes the request, and the connection closes before the response
PERMANENT = "UNKNOWN_SERVER_ERROR"
HTTP_STATUSES = ["429", "503"]
LEADER = ["NOT_LEADER_OR_FOLLOWER"]
COORDINATOR = ["NOT_COORDINATOR", "COORDINATOR_LOAD_IN_PROGRESS"]

# API: (the number of arrays above its error code, its transient errors).
ERRORS = {api: (depth, errors) for depth, errors, apis in [
    (2, LEADER, "Fetch DeleteRecords DescribeProducers OffsetForLeaderEpoch"),
    (2, [*LEADER, "NOT_ENOUGH_REPLICAS"], "Produce"),
    (2, [*LEADER, "OFFSET_NOT_AVAILABLE"], "ListOffsets"),
    (0, COORDINATOR, "JoinGroup SyncGroup ConsumerGroupHeartbeat ShareGroupHeartbeat OffsetDelete"),
    (0, COORDINATOR, "InitProducerId AddOffsetsToTxn EndTxn"),
    (1, COORDINATOR, "OffsetFetch DescribeGroups ConsumerGroupDescribe ShareGroupDescribe"),
    (1, COORDINATOR, "DeleteGroups DescribeTransactions DescribeShareGroupOffsets"),
    (2, COORDINATOR, "OffsetCommit TxnOffsetCommit"),
    (1, ["COORDINATOR_NOT_AVAILABLE"], "FindCoordinator"),
    (0, ["COORDINATOR_LOAD_IN_PROGRESS"], "ListGroups ListTransactions"),
    (1, ["NOT_CONTROLLER"], "CreateTopics CreatePartitions DeleteTopics"),
    (0, ["NOT_CONTROLLER"], "AlterPartitionReassignments ListPartitionReassignments"),
    (1, [], "DescribeConfigs IncrementalAlterConfigs CreateAcls DeleteAcls"),
    (0, [], "DescribeAcls DescribeLogDirs DescribeQuorum DescribeClientQuotas DescribeCluster"),
    (0, [], "DescribeUserScramCredentials DescribeDelegationToken ListConfigResources"),
] for api in apis.split()}

# Connections are set up by code that all commands share.
HANDSHAKE = {"ApiVersions", "SaslHandshake", "SaslAuthenticate"}
# Later requests of one kind are polls.
NUMBER_MAX = 6


@dataclass(frozen=True)
class Fault:
    request: str  # a Kafka API or an HTTP method
    failure: str  # LOST, a Kafka error or an HTTP status
    number: int = 0  # of the request that fails, from 1; 0: all do

    def __str__(self):
        return f"{self.request}:{self.failure}:{self.number or 'always'}"


def faults_of(requests):
    """Yields the faults for a run that sends so many requests of each kind."""
    for request, count in sorted(requests.items()):
        if request in HANDSHAKE:
            continue
        errors = HTTP_STATUSES if request.isupper() else ERRORS.get(request, (0, []))[1]
        for failure in [LOST, *errors]:
            for number in range(min(count, NUMBER_MAX) + 1):
                yield Fault(request, failure, number)
        if request in ERRORS:
            yield Fault(request, PERMANENT)


def read_frame(stream):
    frame = stream.read(int.from_bytes(stream.read(4)))
    if not frame:
        raise ConnectionError
    return frame


def write_frame(connection, frame):
    connection.sendall(len(frame).to_bytes(4) + frame)


class Proxies(contextlib.ExitStack):
    """Those of one run. They count its requests, and inject its fault if it has one."""

    def __init__(self, fault):
        super().__init__()
        self.fault = fault
        self.requests = collections.Counter()
        self.responses = set()  # (API, the frame without its correlation id)
        self.lock = threading.Lock()

    def kafka(self, address):
        return self._listen(self._relay_kafka, address)

    def http(self, url):
        return "http://" + self._listen(self._relay_http, url.removeprefix("http://"))

    def _listen(self, relay, address):
        listener = self.enter_context(socket.create_server((HOST, 0)))
        port = int(address.rpartition(":")[2])

        def serve(client):
            with contextlib.suppress(OSError), client, client.makefile("rb") as requests:
                client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                relay(client, requests, port)

        def accept():
            with contextlib.suppress(OSError):
                while True:
                    threading.Thread(target=serve, args=listener.accept()[:1], daemon=True).start()

        acceptor = threading.Thread(target=accept, daemon=True)
        acceptor.start()
        self.callback(acceptor.join)
        self.callback(listener.shutdown, socket.SHUT_RDWR)
        return f"{HOST}:{listener.getsockname()[1]}"

    def _failure(self, request):
        with self.lock:
            self.requests[request] += 1
            fault = self.fault
            if fault and fault.request == request and fault.number in (0, self.requests[request]):
                return fault.failure
        return None

    def _relay_kafka(self, client, requests, port):
        """One request at a time, as Apache's broker processes them."""
        with socket.create_connection((HOST, port)) as server, server.makefile("rb") as responses:
            while True:
                frame = read_frame(requests)
                api = wire.api_name(frame)
                failure = self._failure(api)
                if failure in (None, LOST):
                    write_frame(server, frame)
                    response = read_frame(responses)
                else:
                    response = wire.Request(frame).error_response(failure, ERRORS[api][0])
                if failure == LOST:
                    return
                self.responses.add((api, response[4:]))
                write_frame(client, response)

    def _relay_http(self, client, requests, port):
        """One request for each connection, because libcurl itself retries on a reused one."""
        line = re.match(r"(\w+) (\S+)", requests.readline().decode())
        if not line:
            return
        headers = http.client.parse_headers(requests)
        body = requests.read(int(headers.get("Content-Length", 0)))
        failure = self._failure(line[1])
        status, text = failure, b""
        if failure in (None, LOST):
            del headers["Host"]
            with contextlib.closing(http.client.HTTPConnection(HOST, port)) as server:
                server.request(line[1], line[2], body or None, dict(headers))
                response = server.getresponse()
                status, text = response.status, response.read()
        if failure != LOST:
            head = f"HTTP/1.1 {status} -\r\nConnection: close\r\nContent-Length: {len(text)}\r\n"
            if failure == "429":
                head += "Retry-After: 1\r\n"
            client.sendall(f"{head}\r\n".encode() + text)
