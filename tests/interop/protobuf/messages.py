"""Seeded random messages, built with Google's library."""
import math
import struct

from google.protobuf import message_factory
from google.protobuf.descriptor import FieldDescriptor as Field

DEPTH_MAX = 3
FIELDS_MEAN = 12  # set in one message: some types have hundreds
INTEGERS = {
    Field.CPPTYPE_INT32: (-2**31, 2**31 - 1),
    Field.CPPTYPE_INT64: (-2**63, 2**63 - 1),
    Field.CPPTYPE_UINT32: (0, 2**32 - 1),
    Field.CPPTYPE_UINT64: (0, 2**64 - 1),
}
REALS = [0.0, -0.0, 1.0, 0.1, 1e20, 1e-45, 2.0**127, math.inf, -math.inf, math.nan]
CHARACTERS = 'abZ09 "\\/\n\t\x01\x7f\u00e9\u2028\u4e16\U0001f600'


def is_map(field):
    return bool(field.message_type) and field.message_type.GetOptions().map_entry


def has_instances(descriptor, outer=()):
    """False if required fields form a cycle."""
    return descriptor not in outer and all(
        has_instances(f.message_type, (*outer, descriptor))
        for f in descriptor.fields if f.is_required and f.message_type)


def new(descriptor):
    return message_factory.GetMessageClass(descriptor)()


class Generator:
    def __init__(self, rng, pool, payload_types):
        self.rng = rng
        self.pool = pool
        self.payload_types = payload_types
        # The payload of an Any is compared as bytes, so it has nothing whose order is free.
        self.is_in_any = False
        self.has_message_sets = False  # among the messages generated

    def message(self, descriptor):
        message = new(descriptor)
        self.fill(message, 0)
        return message

    def text(self, characters=CHARACTERS):
        return "".join(self.rng.choices(characters, k=self.rng.choice([0, 1, 3, 9, 130])))

    def scalar(self, field):
        rng = self.rng
        if field.cpp_type in INTEGERS:
            low, high = INTEGERS[field.cpp_type]
            return rng.choice([0, 1, low, high, rng.randint(low, high) >> rng.randrange(32)])
        if field.type in (Field.TYPE_FLOAT, Field.TYPE_DOUBLE):
            layout = "<f" if field.type == Field.TYPE_FLOAT else "<d"
            (value,) = struct.unpack(layout, rng.randbytes(struct.calcsize(layout)))
            return rng.choice(REALS) if math.isnan(value) or rng.random() < 0.4 else value
        if field.type == Field.TYPE_BOOL:
            return rng.random() < 0.5
        if field.type == Field.TYPE_STRING:
            return self.text(CHARACTERS + "\0")
        if field.type == Field.TYPE_BYTES:
            return rng.randbytes(rng.randrange(8))
        enum = field.enum_type
        if not enum.is_closed and enum.name != "NullValue" and rng.random() < 0.1:
            return rng.choice([-7, 12345])
        return rng.choice(enum.values).number

    def fill(self, message, depth):
        descriptor = message.DESCRIPTOR
        message.SetInParent()
        if descriptor.file.package == "google.protobuf" and self.fill_well_known(message, depth):
            return
        self.has_message_sets |= descriptor.GetOptions().message_set_wire_format
        fields = list(descriptor.fields)
        if descriptor.extension_ranges and not self.is_in_any:
            fields += sorted(self.pool.FindAllExtensions(descriptor), key=lambda f: f.number)
        self.rng.shuffle(fields)
        share = min(0.7, FIELDS_MEAN / (1 + len(fields))) / (1 + depth)
        for field in fields:
            if field.is_required or self.rng.random() < share and (
                    not field.message_type
                    or depth < DEPTH_MAX and has_instances(field.message_type)):
                self.fill_field(message, field, depth + 1)

    def fill_field(self, message, field, depth):
        if not field.is_repeated and not field.message_type:
            if field.is_extension:
                message.Extensions[field] = self.scalar(field)
            else:
                setattr(message, field.name, self.scalar(field))
            return
        value = message.Extensions[field] if field.is_extension else getattr(message, field.name)
        if not field.is_repeated:
            self.fill(value, depth)
            return
        for _ in range(self.rng.randint(1, 3)):
            if is_map(field):
                self.fill_entry(value, field.message_type, depth)
            elif field.message_type:
                self.fill(value.add(), depth)
            else:
                value.append(self.scalar(field))

    def fill_entry(self, entries, entry_type, depth):
        if self.is_in_any and entries:
            return
        key_field, value_field = entry_type.fields
        key = self.text() if key_field.type == Field.TYPE_STRING else self.scalar(key_field)
        if value_field.message_type:
            self.fill(entries[key], depth)
        else:
            entries[key] = self.scalar(value_field)

    def fill_well_known(self, message, depth):
        """Fills a type that has values without a JSON form; False for other types."""
        rng, name = self.rng, message.DESCRIPTOR.name
        nanos = rng.randrange(10**9) // (unit := rng.choice([1, 10**3, 10**6, 10**9])) * unit
        if name == "Timestamp":
            low, high = -62135596800, 253402300799
            message.seconds = rng.choice([low, high, 0, -1, rng.randint(low, high)])
            message.nanos = nanos
        elif name == "Duration":
            sign = rng.choice([1, -1])
            message.seconds = sign * rng.choice([0, 1, rng.randrange(315576000000)])
            message.nanos = sign * nanos
        elif name == "FieldMask":
            message.paths.extend(rng.sample(["a", "foo_bar", "a.b_c.d2"], rng.randrange(4)))
        elif name == "Value":
            kinds = message.DESCRIPTOR.fields[:6 if depth < DEPTH_MAX else 4]
            self.fill_field(message, rng.choice(kinds), depth + 1)
            if not math.isfinite(message.number_value):
                message.number_value = 2.5
        elif name == "Any":
            if depth < DEPTH_MAX and not message.type_url and rng.random() < 0.9:
                payload = new(rng.choice(self.payload_types))
                was_in_any, self.is_in_any = self.is_in_any, True
                self.fill(payload, depth + 1)
                self.is_in_any = was_in_any
                message.type_url = "type.googleapis.com/" + payload.DESCRIPTOR.full_name
                message.value = payload.SerializeToString()
        else:
            return False
        return True
