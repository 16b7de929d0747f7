# Produces ann and bob with each of Confluent's serializers.
# Arguments: brokers, registry URL, directory of the compiled people.proto.
import importlib
import json
import sys
from typing import Any

from confluent_kafka import Producer, schema_registry as sr
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

brokers, url, protos = sys.argv[1:]
sys.path.insert(0, protos)
person = importlib.import_module('people_pb2').Person

registry = sr.SchemaRegistryClient({'url': url})
producer = Producer({'bootstrap.servers': brokers})
avro = json.dumps({'type': 'record', 'name': 'User', 'fields': [{'name': 'name', 'type': ['null', 'string']}]})
document = json.dumps({'title': 'Document', 'type': 'object'})


def compact(value: Any) -> bytes:
    return json.dumps(value, separators=(',', ':')).encode()


for framing in sr.prefix_schema_id_serializer, sr.header_schema_id_serializer:
    conf = {'subject.name.strategy': sr.record_subject_name_strategy, 'schema.id.serializer': framing}
    formats: list[tuple[Any, Any]] = [
        (AvroSerializer(registry, avro, conf=conf), dict),
        (JSONSerializer(document, registry, conf=conf, json_encode=compact), dict),
        (ProtobufSerializer(person, registry, conf), person),
    ]
    for serialize, create in formats:
        for name in 'ann', 'bob':
            headers: dict[str, Any] = {}
            key = serialize(create(name=name), SerializationContext('sources', MessageField.KEY, headers))
            value = serialize(create(name=name), SerializationContext('sources', MessageField.VALUE, headers))
            producer.produce('sources', value, key, headers=headers)
assert producer.flush(60) == 0
