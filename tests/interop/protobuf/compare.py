"""Compares kavka's Protobuf schemas and codec (codec.c) with protoc and Google's library.

Each file is given to kavka twice: as .proto text, and as protoc's descriptor in base64. Of every
type, all that determines its encoding must equal the descriptor: fields, extensions and enum
values. Random messages are then sent in both directions.
"""
import argparse
import base64
import json
import os
import random
import re
import struct
import subprocess
import sys
import tempfile
import warnings
from collections import Counter, defaultdict
from copy import deepcopy
from pathlib import Path

import grpc_tools
from google.protobuf import descriptor_pb2, descriptor_pool, json_format
from grpc_tools import protoc
from messages import Generator, has_instances, is_map, new

PROTOC_INCLUDE = Path(grpc_tools.__file__).parent / "_proto"
SITE_PACKAGES = PROTOC_INCLUDE.parent.parent
CASES = Path(__file__).parent / "cases"
FAILURES_SHOWN = 10
SHORT_TYPES_MAX = 3  # of each packaged file, with --short


def corpora(root):
    """Name, directory of the files, and the directories that their imports are relative to."""
    go = root / "usr/share/gocode/src"
    gogo, grpc = go / "github.com/gogo", go / "google.golang.org/grpc"
    bundled = grpc / "debian/missing-sources"  # grpc-proto; in Debian 13 also protobuf's tests
    return [
        ("cases", CASES, [CASES]),
        ("protoc's own files", PROTOC_INCLUDE, [PROTOC_INCLUDE]),
        ("googleapis-common-protos", SITE_PACKAGES / "google", [SITE_PACKAGES]),
        ("libprotobuf-dev", root / "usr/include/google/protobuf", [root / "usr/include"]),
        ("golang-google-grpc-dev", grpc,
         [*sorted(bundled.glob("*/*/*/src")), *sorted(bundled.glob("*/*/*/")), grpc]),
        ("golang-google-protobuf-dev", go / "google.golang.org/protobuf",
         [go / "google.golang.org/protobuf"]),
        ("golang-github-gogo-googleapis-dev", gogo / "googleapis",
         [gogo / "googleapis", gogo / "protobuf", go]),
        ("golang-github-gogo-protobuf-dev", gogo / "protobuf",
         [gogo / "protobuf/protobuf", gogo / "protobuf/protoc-gen-gogo/testdata",
          gogo / "protobuf/proto", go, gogo / "protobuf"]),
    ]


def is_built_in(path):
    """Whether a registry knows this file without a reference to it."""
    return (path.parent in (PROTOC_INCLUDE / "google/protobuf", SITE_PACKAGES / "google/type")
            and not path.name.endswith("_features.proto"))


def separate_json_names(messages):
    """protoc lets two proto2 fields share a JSON name, Google's library does not. In kavka they go
    by their declared names."""
    for message in messages:
        counts = Counter(f.json_name for f in message.field)
        for field in message.field:
            if counts[field.json_name] > 1:
                field.json_name = field.name
        separate_json_names(message.nested_type)


class Refused(Exception):
    """protoc does not accept a file, so there is nothing to compare with."""


class Schema:
    """A file and its imports, compiled by protoc."""

    def __init__(self, path, includes, scratch):
        own = [d for d in includes if path.is_relative_to(d)][:1]
        self.includes = [*own, PROTOC_INCLUDE, *includes, SITE_PACKAGES]
        self.scratch = scratch
        self.files = self.compile(path)
        self.pool = descriptor_pool.DescriptorPool()
        for file in self.files:
            copy = deepcopy(file)
            separate_json_names(copy.message_type)
            self.pool.Add(copy)
        self.main = self.files[-1]

    def compile(self, path):
        output, log = self.scratch / "descriptors", self.scratch / "log"
        stderr = os.dup(2)
        with log.open("w") as file:
            os.dup2(file.fileno(), 2)
            status = protoc.main(["protoc", *(f"-I{d}" for d in self.includes),
                                  "--include_imports", f"-o{output}", str(path)])
            os.dup2(stderr, 2)
        os.close(stderr)
        if status != 0:
            errors = [line for line in log.read_text().splitlines()
                      if "warning" not in line.lower() and not line.startswith("W0")]
            raise Refused(re.sub(r"^/\S*/", "", errors[0]))
        return descriptor_pb2.FileDescriptorSet.FromString(output.read_bytes()).file

    def arguments(self, is_text):
        """For codec.c. As text, built-in imports are left out, as a registry does it."""
        arguments = []
        for number, file in enumerate(self.files):
            path = next(d / file.name for d in self.includes if (d / file.name).exists())
            if not is_text:
                path = self.scratch / f"{number}.base64"
                path.write_bytes(base64.b64encode(file.SerializeToString()))
            if file.name == self.main.name or not is_built_in(path):
                arguments += [file.name, path]
        return arguments

    def walk(self, is_text, scope=None, name=None, indexes=()):
        """Yields the main file and its messages: proto, full name, message indexes or None."""
        is_file = scope is None
        if is_file:
            scope, name = self.main, self.main.package
        yield scope, name, indexes
        groups = {f.type_name for f in [*scope.extension, *([] if is_file else scope.field)]
                  if f.type == f.TYPE_GROUP}
        index = 0
        for nested in scope.message_type if is_file else scope.nested_type:
            full_name = qualified(name, nested.name)
            is_implied = is_text and (nested.options.map_entry or f".{full_name}" in groups)
            at = None if is_implied or indexes is None else (*indexes, index)
            index += not is_implied
            yield from self.walk(is_text, nested, full_name, at)

    def types(self):
        """What `describe` must print."""
        types = {}
        for proto, name, _ in self.walk(is_text=False):
            for enum in proto.enum_type:
                types[qualified(name, enum.name)] = [[v.name, v.number] for v in enum.value]
            if proto is self.main:
                continue
            message = self.pool.FindMessageTypeByName(name)
            oneofs = {f.number: f.oneof_index + 1 for f in proto.field
                      if f.HasField("oneof_index") and not f.proto3_optional}
            fields = [*message.fields, *self.pool.FindAllExtensions(message)]
            types[name] = [described(f, oneofs.get(f.number, 0))
                           for f in sorted(fields, key=lambda f: f.number)]
        return types

    def extensions(self):
        for proto, name, _ in self.walk(is_text=False):
            for extension in proto.extension:
                yield self.pool.FindExtensionByName(qualified(name, extension.name))


def qualified(scope, name):
    return f"{scope}.{name}" if scope else name


def described(field, oneof=0):
    name = f"[{field.full_name}]" if field.is_extension else field.name
    named = field.message_type or field.enum_type
    return {"number": field.number, "name": name,
            "json_name": name if field.is_extension else field.json_name,
            "type": field.type, "type_name": named.full_name if named else None, "oneof": oneof,
            "repeated": field.is_repeated, "required": field.is_required,
            "packed": field.is_packed, "presence": field.has_presence, "map": is_map(field)}


def frame(indexes):
    """Confluent's message indexes: zigzag varints, the count first."""
    if indexes == (0,):
        return b"\0"
    framed = bytearray()
    for value in (2 * n for n in (len(indexes), *indexes)):
        while value >= 0x80:
            framed.append(value & 0x7f | 0x80)
            value >>= 7
        framed.append(value)
    return bytes(framed)


def difference(ours, theirs, where=""):
    """Where two JSON values differ, or None. A float may be printed with other digits."""
    if isinstance(ours, dict) and isinstance(theirs, dict):
        if ours.keys() != theirs.keys():
            return f"{where}: only one side has {sorted(ours.keys() ^ theirs.keys())}"
        pairs = ((ours[key], theirs[key], key) for key in ours)
    elif isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        pairs = zip(ours, theirs, range(len(ours)))
    elif type(ours) is type(theirs) and (ours == theirs or is_same_float(ours, theirs)):
        return None
    else:
        return f"{where}: kavka has {ours!r:.300}, Google {theirs!r:.300}"
    return next(filter(None, (difference(a, b, f"{where}/{key}") for a, b, key in pairs)), None)


def is_same_float(a, b):
    return (isinstance(a, float) and max(abs(a), abs(b)) < 3.4028235677e38
            and struct.pack("f", a) == struct.pack("f", b))


def canonical(message):
    return message.SerializeToString(deterministic=True)


# A check is a command for codec.c, and a function that returns what is wrong with the reply.

def schema_checks(schema):
    yield "describe", lambda reply: difference(json.loads(reply), schema.types())
    extensions = defaultdict(list)
    for field in schema.extensions():
        extensions[field.containing_type.full_name].append(described(field))
    for extendee, fields in extensions.items():
        def judge(reply, fields=fields):
            by_number = {f["number"]: f for f in json.loads(reply)}
            return difference([by_number.get(f["number"]) for f in fields], fields)
        yield f"describe {extendee}", judge


def built_in_checks(schema):
    """Enums are covered by the random messages of the files that import them."""
    for name, members in schema.types().items():
        def judge(reply, members=members):
            ours = [f for f in json.loads(reply) if not f["name"].startswith("[confluent.")]
            return difference(ours, members)
        if not members or isinstance(members[0], dict):
            yield f"describe {name}", judge


def read_check(pool, descriptor, indexes, data):
    """kavka prints the JSON that Google does, and Google parses it into the same message."""
    def judge(reply):
        message, ours = new(descriptor), json.loads(reply)
        message.ParseFromString(data)
        theirs = json_format.MessageToDict(message, always_print_fields_with_no_presence=True,
                                           descriptor_pool=pool)
        if indexes != (0,):
            if ours.pop("@type") != descriptor.full_name:
                return "has another @type"
            if descriptor.full_name in json_format._WKTJSONMETHODS or (
                    descriptor.file.name == "google/protobuf/wrappers.proto"):
                ours = ours["value"]
        parsed = json_format.ParseDict(ours, new(descriptor), descriptor_pool=pool)
        if canonical(parsed) != canonical(message):
            return difference(ours, theirs) or f"Google parses another message from {reply:.300}"
        return difference(ours, theirs)
    return f"read mapping {(frame(indexes) + data).hex()}", judge


def write_check(rng, pool, indexes, message):
    """From Google's JSON kavka writes the same message, in as many bytes."""
    text = json_format.MessageToJson(
        message, indent=None, descriptor_pool=pool, ensure_ascii=rng.random() < 0.5,
        preserving_proto_field_name=rng.random() < 0.3, use_integers_for_enums=rng.random() < 0.3,
        always_print_fields_with_no_presence=rng.random() < 0.3)

    def judge(reply):
        record, prefix, wanted = bytes.fromhex(reply), frame(indexes), canonical(message)
        written = new(message.DESCRIPTOR)
        written.ParseFromString(record[len(prefix):])
        if (not record.startswith(prefix) or len(record) != len(prefix + wanted)
                or canonical(written) != wanted):
            return f"kavka writes {reply:.300}, Google {(prefix + wanted).hex():.300}"
        return None
    style = rng.choice(["mapping", "details"])
    return f"write {style} {message.DESCRIPTOR.full_name} {text}", judge


def message_checks(schema, is_text, rng, types_max, count):
    types = [(schema.pool.FindMessageTypeByName(name), indexes)
             for proto, name, indexes in schema.walk(is_text)
             if indexes and not proto.options.map_entry]
    types = [pair for pair in types if has_instances(pair[0])]
    generator = Generator(rng, schema.pool, [descriptor for descriptor, _ in types])
    for descriptor, indexes in rng.sample(types, min(len(types), types_max)):
        generator.has_message_sets = False
        for _ in range(count):
            message = generator.message(descriptor)
            yield write_check(rng, schema.pool, indexes, message)
            data = canonical(message)
            if rng.random() < 0.3:
                second = generator.message(descriptor)
                # Google's Python library replaces a repeated MessageSet item instead of merging it.
                if not generator.has_message_sets:
                    data = concatenated(schema.pool, message, second)
            yield read_check(schema.pool, descriptor, indexes, data)


def concatenated(pool, first, second):
    """Two messages in a row, which a parser merges; or the first, if the result has no JSON."""
    data, merged = canonical(first) + canonical(second), new(first.DESCRIPTOR)
    merged.ParseFromString(data)
    try:
        theirs = json_format.MessageToDict(merged, descriptor_pool=pool)
        again = json_format.ParseDict(theirs, new(first.DESCRIPTOR), descriptor_pool=pool)
    except Exception:  # such as the seconds of one Duration with the nanos of another
        return canonical(first)
    return data if canonical(again) == canonical(merged) else canonical(first)


class Test:
    def __init__(self, name):
        self.name = name
        self.count = 0
        self.failures = []

    def run(self, codec, arguments, checks, where):
        checks = list(checks)
        if not checks:
            return
        done = subprocess.run([codec, *arguments], capture_output=True, check=False,
                              input="".join(f"{command}\n" for command, _ in checks).encode())
        replies = done.stdout.decode().split("\n")[:-1]
        self.count += len(checks)
        if done.returncode != 0 or len(replies) != len(checks):
            self.failures.append(f"{where}: exit {done.returncode}: {done.stderr.decode():.500}")
            return
        for (command, judge), reply in zip(checks, replies):
            try:
                problem = reply if reply.startswith("error: ") else judge(reply)
            except Exception as error:
                problem = f"{error!r:.300} for {reply:.300}"
            if problem:
                self.failures.append(f"{where}: {problem}; command: {command:.300}")

    def report(self):
        is_ok = self.count > 0 and not self.failures
        print(f"{'ok' if is_ok else 'not ok'} {self.name} "
              f"({self.count} comparisons, {len(self.failures)} differ)", flush=True)
        for failure in self.failures[:FAILURES_SHOWN]:
            print(f"# {failure}")
        return is_ok


def main(scratch):
    parser = argparse.ArgumentParser()
    parser.add_argument("codec")
    parser.add_argument("pattern", nargs="?", default="")
    parser.add_argument("--short", action="store_true")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--root", type=Path, default=Path("/"))
    args = parser.parse_intermixed_args()
    warnings.simplefilter("ignore")
    built_in = Test("built-in types equal Google's")
    messages = Test(f"random messages round-trip in both directions, seed {args.seed}")
    results = []
    for name, directory, includes in corpora(args.root):
        paths = [p for p in sorted(directory.rglob("*.proto")) if args.pattern in str(p)]
        if not paths and args.pattern:
            continue
        if not paths:
            print(f"# no files in {directory} (run tests/support/install-packages peers)")
        schemas = Test(f"{name}: schemas equal protoc's descriptors")
        is_sampled = args.short and directory != CASES
        count = 1 if is_sampled else 10 if args.short or directory != CASES else 200
        compiled = 0
        for path in paths:
            where = path.relative_to(directory)
            try:
                schema = Schema(path, [*includes, path.parent], scratch)
            except Refused as reason:
                print(f"# refused by protoc: {where}: {reason!s:.200}")
                if directory == CASES:
                    schemas.failures.append(f"{where}: {reason}")
                continue
            compiled += 1
            rng = random.Random(f"{args.seed} {where}")
            if is_built_in(path):
                built_in.run(args.codec, [], built_in_checks(schema), where)
            for is_text in (True, False):
                arguments = schema.arguments(is_text)
                label = f"{where} as {'text' if is_text else 'descriptor'}"
                schemas.run(args.codec, arguments, schema_checks(schema), label)
                if is_text or directory == CASES:
                    types_max = SHORT_TYPES_MAX if is_sampled else sys.maxsize
                    messages.run(args.codec, arguments,
                                 message_checks(schema, is_text, rng, types_max, count), label)
        print(f"# {name}: {compiled} of {len(paths)} files")
        results.append(schemas.report())
    results += [test.report() for test in (built_in, messages) if test.count or not args.pattern]
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        sys.exit(main(Path(temporary)))
