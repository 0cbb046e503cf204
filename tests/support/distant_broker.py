"""A broker that clients can reach both directly and through an emulated link."""

import contextlib
import tempfile
from pathlib import Path

from harness import HOST, KAVKA, Broker, execute, free_ports, run
from slow_link import SlowLink

# Apache Kafka's default socket buffers limit a connection to about this much per round trip.
# The link has to emulate that, since the broker's own socket sees only loopback.
APACHE_WINDOW_BYTES = 102400
JAAS = "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required"


def keyed_lines(count, first=0):
    """Lines of 500 bytes: a distinct key, a tab and a distinct value."""
    return "".join(f"{i:08}\t{i:0490}\n" for i in range(first, first + count))


class DistantBroker(contextlib.ExitStack):
    """`near` is the direct address. `far` and `secure` lead through `link`; the latter is SASL_SSL
    and needs the client configs in the file `login`. `kind` is kavka or apache."""

    def __init__(self, kind, *settings):
        super().__init__()
        self.directory = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.link = self.enter_context(SlowLink())
        self.login = self.directory / "login.properties"
        near, controller, far, secure = free_ports(4)
        self.near = f"{HOST}:{near}"
        self.far = f"{HOST}:{self.link.forward(far)}"
        self.secure = f"{HOST}:{self.link.forward(secure)}"
        broker = Broker(self.directory / "broker", kind).start(
            *settings, *self._create_credentials(),
            f"listeners=PLAINTEXT://{self.near},CONTROLLER://{HOST}:{controller},"
            f"FAR://{HOST}:{far},SECURE://{HOST}:{secure}",
            f"advertised.listeners=PLAINTEXT://{self.near},FAR://{self.far},SECURE://{self.secure}",
            "listener.security.protocol.map="
            "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,FAR:PLAINTEXT,SECURE:SASL_SSL",
            f"controller.quorum.voters=1@{HOST}:{controller}")
        self.callback(broker.kill)

    def _create_credentials(self):
        """Writes the client's configs, and returns the broker's."""
        key, certificate = self.directory / "key.pem", self.directory / "certificate.pem"
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
            "-noenc", "-subj", "/CN=broker", "-addext", f"subjectAltName=IP:{HOST}",
            "-keyout", key, "-out", certificate)
        key.write_text(key.read_text() + certificate.read_text())
        self.login.write_text("security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n"
                              f'{JAAS} username="alice" password="secret";\n'
                              f"ssl.truststore.type=PEM\nssl.truststore.location={certificate}\n")
        return ["ssl.keystore.type=PEM", f"ssl.keystore.location={key}",
                "sasl.enabled.mechanisms=PLAIN",
                f'listener.name.secure.plain.{JAAS} user_alice="secret";']

    def shape(self, rtt_ms=0, kbit=0, window=0):
        self.link.rtt_ms, self.link.kbit, self.link.window = rtt_ms, kbit, window

    def directly(self, arguments, text=""):
        """Runs a kavka command without the link, and returns its output."""
        words = [KAVKA, *arguments.split(), "--bootstrap-server", self.near]
        return execute(*words, stdin=text).stdout
