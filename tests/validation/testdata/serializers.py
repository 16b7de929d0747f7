# Produces with Confluent's serializers. Arguments: brokers, registry URL, directory of the compiled .proto files.
import itertools
import json
import sys

from confluent_kafka import Producer, schema_registry as sr
from confluent_kafka.admin import AdminClient, NewTopic
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

brokers, url, protos = sys.argv[1:]
sys.path.insert(0, protos)
import item_pb2
import order_pb2

registry = sr.SchemaRegistryClient({'url': url})
admin, producer = AdminClient({'bootstrap.servers': brokers}), Producer({'bootstrap.servers': brokers})
avro = json.dumps({'type': 'record', 'name': 'ex.User', 'fields': [{'name': 'name', 'type': ['null', 'string']}]})
document = json.dumps({'title': 'Doc', 'type': 'object', 'required': ['name']})
formats = {
    'avro': (lambda conf: AvroSerializer(registry, avro, conf=conf), {'name': 'ann'}),
    'json': (lambda conf: JSONSerializer(document, registry, conf=conf), {'name': 'ann'}),
    'protobuf': (lambda conf: ProtobufSerializer(order_pb2.Order, registry, conf), order_pb2.Order(id=5, item=item_pb2.Item(name='tea'))),
}
strategies = {
    'TopicNameStrategy': sr.topic_subject_name_strategy,
    'RecordNameStrategy': sr.record_subject_name_strategy,
    'TopicRecordNameStrategy': sr.topic_record_subject_name_strategy,
}
framings = {'prefix': sr.prefix_schema_id_serializer, 'header': sr.header_schema_id_serializer}


def send(topic, value, headers):
    errors = []
    producer.produce(topic, value, headers=headers, on_delivery=lambda error, _: errors.append(error))
    producer.flush(60)
    return errors[0]


cases = list(itertools.product(formats, strategies, framings))
for name, strategy, framing in cases:
    topic = f'{name}-{strategy}-{framing}'
    admin.create_topics([NewTopic(topic, 1, 1, config={
        'confluent.value.schema.validation': 'true',
        'confluent.value.subject.name.strategy': 'io.confluent.kafka.serializers.subject.' + strategy,
        'moldau.schema.validate.payload': 'true',
    })])[topic].result()
    create, record = formats[name]
    serializer = create({'subject.name.strategy': strategies[strategy], 'schema.id.serializer': framings[framing]})
    context = SerializationContext(topic, MessageField.VALUE, {})
    value = serializer(record, context)
    error = send(topic, value, context.headers)
    assert error is None, (topic, error)
    error = send(topic, value[:-1], context.headers)
    assert error is not None and error.name() == 'INVALID_RECORD', (topic, error)
print(len(cases), 'combinations pass; a truncated payload gives', error.str())
