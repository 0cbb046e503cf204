"""A mock registry for test_serde.c, for what kavka's own refuses: subjects in contexts, and
deleting a subject that is referenced.

    registry_mock.py FILE     writes its address into FILE, serves until it is killed

A schema with the word "invalid" in it is not valid. A schema's GUID is its id in 128 bits.
A new version inherits the rules of the previous one.
The first request for a path with "busy" in it fails with 408, and the next two with 503.
The first with "denied" in its query fails with 403.
"""

import http.server
import json
import os
import sys
import urllib.parse
import uuid

subjects = {}  # name -> list of ids
deleted = {}
schemas = []  # id - 1 -> what was posted
busy_statuses = [408, 503, 503]
denied_statuses = [403]


class Problem(Exception):
    def __init__(self, status, code, message):
        super().__init__(message)
        self.status = status
        self.body = {"error_code": code, "message": message}


def versions_of(subject, with_deleted=False):
    if subject in subjects:
        return subjects[subject]
    if with_deleted and subject in deleted:
        return deleted[subject]
    raise Problem(404, 40401, f"Subject '{subject}' not found.")


def version_of(subject, word, with_deleted=False):
    ids = versions_of(subject, with_deleted)
    version = len(ids) if word == "latest" else int(word)
    if not 1 <= version <= len(ids):
        raise Problem(404, 40402, f"Version {word} not found.")
    schema_id = ids[version - 1]
    return {"subject": subject, "version": version, "id": schema_id, **schemas[schema_id - 1]}


def register(subject, schema):
    if "invalid" in schema["schema"]:
        raise Problem(422, 42201, "Invalid schema")
    latest = version_of(subject, "latest") if subject in subjects else {}
    inherited = {"ruleSet": latest["ruleSet"]} if "ruleSet" in latest.keys() - schema else {}
    schema = {**schema, **inherited}
    if schema not in schemas:
        schemas.append(schema)
    ids = subjects.setdefault(subject, [])
    if schemas.index(schema) + 1 not in ids:
        ids.append(schemas.index(schema) + 1)
    return {"id": schemas.index(schema) + 1, **inherited}


def look_up(subject, schema):
    ids = versions_of(subject)
    if schema not in schemas or schemas.index(schema) + 1 not in ids:
        raise Problem(404, 40403, "Schema not found")
    return version_of(subject, ids.index(schemas.index(schema) + 1) + 1)


def schema_of(schema_id):
    if not 1 <= schema_id <= len(schemas):
        raise Problem(404, 40403, f"Schema {schema_id} not found")
    return schemas[schema_id - 1]


def schema_in_context(schema_id, wanted):
    """Names the subject, with its context, if one that was asked for has the id."""
    for subject, ids in subjects.items():
        if wanted and wanted[0] in (subject, subject.split(":")[-1]) and schema_id in ids:
            return {"subject": subject, **schema_of(schema_id)}
    return schema_of(schema_id)


def answer(method, path, query, body):
    if busy_statuses and "busy" in "/".join(path):
        raise Problem(busy_statuses.pop(0), 50002, "Try again")
    if denied_statuses and "denied" in query:
        raise Problem(denied_statuses.pop(), 40301, "Denied")
    match [method, *path]:
        case ["GET", "subjects", subject, "versions", version]:
            return version_of(subject, version, query == "deleted=true")
        case ["POST", "subjects", subject]:
            return look_up(subject, body)
        case ["POST", "subjects", subject, "versions"]:
            return register(subject, body)
        case ["DELETE", "subjects", subject]:
            deleted[subject] = versions_of(subject)
            del subjects[subject]
            return list(range(1, len(deleted[subject]) + 1))
        case ["GET", "schemas", "ids", number]:
            return schema_in_context(int(number), urllib.parse.parse_qs(query).get("subject"))
        case ["GET", "schemas", "ids", number, "versions"]:
            return [{"subject": subject, "version": ids.index(int(number)) + 1}
                    for subject, ids in subjects.items() if int(number) in ids]
        case ["GET", "schemas", "guids", guid]:
            return {"guid": guid, **schema_of(uuid.UUID(guid).int)}
    raise Problem(404, 404, "HTTP 404 Not Found")


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def serve(self):
        length = int(self.headers.get("Content-Length", 0))
        url = urllib.parse.urlsplit(self.path)
        path = [urllib.parse.unquote(p) for p in url.path.strip("/").split("/")]
        status = 200
        try:
            body = json.loads(self.rfile.read(length) or "null")
            reply = answer(self.command, path, url.query, body)
        except Problem as problem:
            status, reply = problem.status, problem.body
        reply = json.dumps(reply).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/vnd.schemaregistry.v1+json")
        self.send_header("Content-Length", str(len(reply)))
        self.end_headers()
        self.wfile.write(reply)

    do_GET = do_POST = do_DELETE = serve

    def log_message(self, *args):
        pass


class Server(http.server.ThreadingHTTPServer):
    def handle_error(self, *args):
        pass  # clients may go away


server = Server(("127.0.0.1", 0), Handler)
with open(sys.argv[1] + ".new", "w", encoding="ascii") as f:
    f.write(f"http://127.0.0.1:{server.server_port}\n")
os.rename(sys.argv[1] + ".new", sys.argv[1])
server.serve_forever()
