"""Builds the error response to a Kafka request, from the schemas in lib/wire/schema/api."""

import io
import re
import struct
from dataclasses import dataclass, field

from harness import TOP

FORMATS = {"bool": "?", "int8": "b", "int16": "h", "uint16": "H", "int32": "i", "int64": "q",
           "float64": "d", "uuid": "16s"}
# The fields of a response that repeat what the request asked about.
IDENTITY = {"GroupId", "Index", "Key", "Name", "Partition", "PartitionIndex", "ResourceName",
            "ResourceType", "Topic", "TopicId", "TopicName", "TransactionalId"}
ERROR_CODES = {name: int(code) for name, code in
               re.findall(r"^X\((\w+), (-?\d+)", (TOP / "lib/wire/errors.def").read_text(), re.M)}


def covers(versions, version):
    if versions in (None, "none"):
        return False
    first, _, last = versions.replace("+", "-32767").partition("-")
    return int(first) <= version <= int(last or first)


@dataclass
class Field:
    """A line of a schema. That of a message has its direction as `name` and its API as `type`."""

    name: str
    type: str
    versions: str
    options: dict
    children: list = field(default_factory=list)

    def fields(self, version):
        return [f for f in self.children
                if f.name != "struct" and covers(f.versions, version) and "tag" not in f.options]


def read_schema(path):
    """Returns the request and the response."""
    levels = [[]]
    for line in path.read_text().splitlines():
        words = line.partition("#")[0].split()
        if words:
            depth = (len(line) - len(line.lstrip())) // 2
            entry = Field(*words[:3], dict(word.split("=", 1) for word in words if "=" in word))
            levels[depth].append(entry)
            levels[depth + 1:] = [entry.children]
    return levels[0]


SCHEMAS = {int(messages[0].options["key"]): messages
           for messages in map(read_schema, (TOP / "lib/wire/schema/api").iterdir())}


def api_name(frame):
    return SCHEMAS[int.from_bytes(frame[:2])][0].type


class Request:
    """A struct is read as a list of (type, value)."""

    def __init__(self, frame):
        self.input = io.BytesIO(frame)
        key, self.version, self.correlation_id, client_id_len = self._unpack("hhih")
        self.schema, self.response_schema = SCHEMAS[key]
        self.is_flexible = covers(self.schema.options.get("flexible"), self.version)
        self.input.read(max(client_id_len, 0))

    def error_response(self, error, depth):
        """The error is in each struct that is `depth` arrays below the top."""
        header, asked = struct.pack(">i", self.correlation_id), []
        if self.is_flexible:
            header += b"\0"
        if depth:
            self._skip_tags()
            asked = self._read_struct(self.schema)
        return header + self._write_struct(self.response_schema, asked, ERROR_CODES[error], depth)

    def _unpack(self, layout):
        return struct.unpack(">" + layout, self.input.read(struct.calcsize(">" + layout)))

    def _read_varint(self):
        byte = self.input.read(1)[0]
        return byte if byte < 128 else byte - 128 + (self._read_varint() << 7)

    def _read_count(self, kind):
        if self.is_flexible:
            return self._read_varint() - 1
        return self._unpack("h" if kind == "string" else "i")[0]

    def _skip_tags(self):
        for _ in range(self._read_varint() if self.is_flexible else 0):
            self._read_varint()
            self.input.read(self._read_varint())

    def _read_struct(self, schema):
        values = [(f.type, self._read(f, f.type)) for f in schema.fields(self.version)]
        self._skip_tags()
        return values

    def _read(self, schema, kind):
        if kind in FORMATS:
            return self._unpack(FORMATS[kind])[0]
        count = max(self._read_count(kind), 0)
        if not kind.startswith("[]"):
            return self.input.read(count)
        if schema.children:
            return [self._read_struct(schema) for _ in range(count)]
        return [[(kind[2:], self._read(schema, kind[2:]))] for _ in range(count)]

    def _write_count(self, count, kind):
        if not self.is_flexible:
            return struct.pack(">h" if kind == "string" else ">i", count)
        out, value = b"", count + 1
        while value >= 128:
            out, value = out + bytes([value & 127 | 128]), value >> 7
        return out + bytes([value])

    def _write_struct(self, schema, asked, code, depth):
        out = b""
        for f in schema.fields(self.version):
            value = None
            if f.name == "ErrorCode" and depth == 0:
                value = code
            elif f.name in IDENTITY:
                value = next((value for kind, value in asked if kind == f.type), None)
            if f.type.startswith("[]") and depth:
                items = next(value for kind, value in asked if kind.startswith("[]"))
                out += self._write_count(len(items), f.type)
                out += b"".join(self._write_struct(f, item, code, depth - 1) for item in items)
            else:
                out += self._write(f, value)
        return out + b"\0" * self.is_flexible

    def _write(self, schema, value):
        if schema.type in FORMATS:
            default = {"uuid": b"", "int64": -1}.get(schema.type, 0)
            return struct.pack(">" + FORMATS[schema.type], default if value is None else value)
        if schema.type[0].isupper():
            return b"\xff"  # a null struct
        if schema.name == "ErrorMessage":
            return self._write_count(-1, schema.type)
        return self._write_count(len(value or b""), schema.type) + (value or b"")
