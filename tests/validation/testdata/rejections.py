# Produces valid and invalid records with librdkafka, and prints those that must be in the log. Argument: brokers.
import itertools
import sys

from confluent_kafka import KafkaException, Producer


def send(producer, transactional, name, invalid, repeated=False):
    results = {}
    if transactional:
        producer.begin_transaction()
    try:
        for i in range(9):
            value = bytes([0, 0, 0, 0, 99 if i == invalid else 1]) + f'{name}-{i}'.encode() + b' ' * 100
            if invalid is not None or i == 0:
                producer.produce('t', value, on_delivery=lambda error, _, i=i: results.update({i: error}))
    except KafkaException:
        assert transactional
    if transactional:
        try:
            producer.commit_transaction(60)
            assert invalid is None, name
        except KafkaException as e:
            assert e.args[0].txn_requires_abort(), (name, e)
            producer.abort_transaction(60)
            # If its last batch was rejected, librdkafka keeps its epoch, and its next transaction skips sequence numbers.
            if e.args[0].name() == 'UNKNOWN_PRODUCER_ID' and not repeated:
                return send(producer, transactional, name, invalid, True)
            assert invalid is not None, (name, e)
            return
    assert producer.flush(60) == 0, name
    assert invalid is None or results[invalid].name() == 'INVALID_RECORD', (name, results)
    written = [i for i in sorted(results) if results[i] is None]
    assert len(results) - len(written) <= 3, (name, results)  # only one batch fails
    for i in written:
        print(f'{name}-{i}')


for codec, mode in itertools.product(['none', 'gzip', 'snappy', 'lz4', 'zstd'], ['plain', 'idempotent', 'transactional']):
    config = {'bootstrap.servers': sys.argv[1], 'compression.type': codec, 'batch.num.messages': 3, 'enable.idempotence': mode != 'plain'}
    transactional = mode == 'transactional'
    if transactional:
        config['transactional.id'] = codec
    producer = Producer(config)
    if transactional:
        producer.init_transactions(60)
    for invalid in 0, 4, 8:
        send(producer, transactional, f'{codec}-{mode}-{invalid}', invalid)
    send(producer, transactional, f'{codec}-{mode}-last', None)
