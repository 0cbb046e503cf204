"""login-kafka.py BOOTSTRAP: authenticates with kafka-python for each input line MECHANISM USER
PASSWORD, and prints the result."""

import base64
import json
import logging
import sys
import time

from kafka.admin import KafkaAdminClient
from kafka.net.sasl.oauth import AbstractTokenProvider


class UnsignedToken(AbstractTokenProvider):
    def __init__(self, user, scope):
        self.claims = {"sub": user, "scope": [scope]}

    def token(self):
        now = int(time.time())
        parts = [{"alg": "none"}, {**self.claims, "iat": now, "exp": now + 3600}]
        encoded = [base64.urlsafe_b64encode(json.dumps(p).encode()).decode() for p in parts]
        return ".".join([*encoded, ""]).replace("=", "")


class FirstFailure(logging.Handler):
    """The client reports the reason for a failure only in its log, and retries for 30 s."""

    def emit(self, record):
        raise ConnectionRefusedError(record.getMessage())


def login(mechanism, user, password):
    try:
        KafkaAdminClient(
            bootstrap_servers=sys.argv[1],
            security_protocol="SASL_PLAINTEXT",
            sasl_mechanism=mechanism,
            sasl_plain_username=user,
            sasl_plain_password=password,
            sasl_oauth_token_provider=UnsignedToken(user, password),
            sasl_kerberos_service_name=password,
        ).close()
        return "in"
    except Exception as e:
        return str(e).replace("\n", " ")


logging.getLogger("kafka.net.manager").addHandler(FirstFailure(logging.WARNING))
for line in sys.stdin:
    print(login(*line.split()), flush=True)
