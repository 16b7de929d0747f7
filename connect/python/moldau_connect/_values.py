"""Conversion between Python values and the protocol's JSON."""

import base64
import json
import math
from collections.abc import Mapping
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from typing import Any

from ._api import Schema

_DECIMAL = "org.apache.kafka.connect.data.Decimal"
_DATE = "org.apache.kafka.connect.data.Date"
_TIME = "org.apache.kafka.connect.data.Time"
_TIMESTAMP = "org.apache.kafka.connect.data.Timestamp"
_DIGITS_MAX = 200_000
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MILLISECOND = timedelta(milliseconds=1)


def loads(text: bytes) -> Any:
    """Parses JSON. A number becomes a Decimal if a float would lose digits."""
    return json.loads(text, parse_float=_parse_number)


def _parse_number(text: str) -> float | Decimal:
    number, exact = float(text), Decimal(text)
    return number if Decimal(repr(number)) == exact else exact


def dumps(value: Any) -> str:
    """Returns JSON. Unlike json.dumps, it writes a Decimal exactly and rejects keys that are not strings."""
    if isinstance(value, Mapping):
        if not all(isinstance(name, str) for name in value):
            raise TypeError("the keys of a dict must be strings")
        return "{" + ",".join(f"{dumps(name)}:{dumps(inner)}" for name, inner in value.items()) + "}"
    if isinstance(value, (list, tuple)):
        return "[" + ",".join(map(dumps, value)) + "]"
    if isinstance(value, Decimal) and value.is_finite():
        if abs(value.adjusted()) > _DIGITS_MAX:
            raise ValueError(f"a decimal has more than {_DIGITS_MAX} digits")
        return format(value, "f")
    if value is None or isinstance(value, (str, int)) or isinstance(value, float) and math.isfinite(value):
        return json.dumps(value, ensure_ascii=False)
    raise TypeError(f"JSON cannot represent this {type(value).__name__} value: give the record a matching schema")


def wrap(value: Any, schema: Schema | None) -> Any:
    """Returns a key, a value or a header value in the protocol's form."""
    if schema is None and isinstance(value, bytes):
        schema = {"type": "bytes", "optional": True}
    if schema is None and value is None:
        return None
    return {"schema": schema, "payload": _encode(value, schema)}


def unwrap(data: Any) -> tuple[Any, Schema | None]:
    """Returns the value and the schema of a key, a value or a header value."""
    if data is None:
        return None, None
    return _decode(data["payload"], data["schema"]), data["schema"]


def _encode(value: Any, schema: Schema | None) -> Any:
    if schema is None or value is None:
        return value
    kind, name = schema["type"], schema.get("name")
    if kind == "struct" and isinstance(value, Mapping):
        fields = {f["field"]: f for f in schema["fields"]}
        if unknown := value.keys() - fields.keys():
            raise ValueError(f"the schema has no field {unknown.pop()!r}")
        return {field: _encode(inner, fields[field]) for field, inner in value.items()}
    if kind == "map" and isinstance(value, Mapping):
        return {key: _encode(inner, schema["values"]) for key, inner in value.items()}
    if kind == "array" and isinstance(value, (list, tuple)):
        return [_encode(inner, schema["items"]) for inner in value]
    if kind == "bytes":
        if isinstance(value, str) or name != _DECIMAL and not isinstance(value, bytes):
            raise TypeError(f"a {type(value).__name__} value does not match the schema {name or kind}")
        return base64.b64encode(value).decode() if isinstance(value, bytes) else value
    if kind in ("float", "double") and isinstance(value, float) and not math.isfinite(value):
        return json.dumps(value)  # NaN, Infinity or -Infinity, as a string
    if name == _TIMESTAMP and isinstance(value, datetime):
        if value.utcoffset() is None:
            raise ValueError("a datetime must have a time zone")
        return (value - _EPOCH) // _MILLISECOND
    if name == _DATE and type(value) is date:
        return (value - _EPOCH.date()).days
    if name == _TIME and isinstance(value, time):
        return (datetime.combine(_EPOCH.date(), value, UTC) - _EPOCH) // _MILLISECOND
    return value


def _decode(value: Any, schema: Schema | None) -> Any:
    if schema is None or value is None:
        return value
    kind, name = schema["type"], schema.get("name")
    if name == _DECIMAL:
        return Decimal(format(Decimal(str(value)), f".{max(0, int(schema['parameters']['scale']))}f"))
    if name == _TIMESTAMP:
        return _EPOCH + value * _MILLISECOND
    if name == _DATE:
        return _EPOCH.date() + timedelta(days=value)
    if name == _TIME:
        return (_EPOCH + value * _MILLISECOND).time()
    if kind == "struct":
        return {f["field"]: _decode(value.get(f["field"]), f) for f in schema["fields"]}
    if kind == "map":
        return {key: _decode(inner, schema["values"]) for key, inner in value.items()}
    if kind == "array":
        return [_decode(inner, schema["items"]) for inner in value]
    if kind == "bytes":
        return base64.b64decode(value)
    if kind in ("float", "double"):
        return float(value)
    return value
