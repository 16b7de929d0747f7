"""Exercises the fakes with clients that other people wrote. The arguments are the URLs of the fakes."""
import csv
import io
import json
import queue
import sys
from urllib.parse import urlsplit

import fastavro
import grpc
import pysnc
import requests
from pysfpubsub import pubsub_api_pb2 as pb, pubsub_api_pb2_grpc as stubs
from pysnc.exceptions import AuthenticationException
from simple_salesforce import Salesforce, exceptions

salesforce_url, servicenow_url = sys.argv[1:]


def send_to(url):
    """Sends all HTTP requests to a fake. The clients accept only HTTPS URLs."""
    def send(adapter, request, **_):
        request.url = url + request.path_url
        return original_send(adapter, request, timeout=60)
    requests.adapters.HTTPAdapter.send = send


def raises(kind, call):
    try:
        call()
    except kind as e:
        return e
    raise AssertionError(f"no {kind}")


def rest():
    raises(exceptions.SalesforceAuthenticationFailed, lambda: Salesforce(consumer_key="key", consumer_secret="wrong", domain="fake.my"))
    sf = Salesforce(consumer_key="key", consumer_secret="secret", domain="fake.my")
    assert "MailingCity" in [f["name"] for f in sf.Contact.describe()["fields"]]
    raises(exceptions.SalesforceResourceNotFound, sf.Missing.describe)
    raises(exceptions.SalesforceMalformedRequest, lambda: sf.query("SELECT Missing FROM Contact"))
    assert len(sf.query_all("SELECT Id FROM Contact")["records"]) == 120
    pages = list(sf.bulk2.Contact.query("SELECT Id, LastName FROM Contact", max_records=50, wait=0))
    assert [len(list(csv.DictReader(io.StringIO(page)))) for page in pages] == [50, 50, 20]
    for fields in {"LastName": "x"}, {"MailingCity": "Brno"}:
        body = {"records": [{"attributes": {"type": "Contact"}, "Ext__c": "a", **fields}]}
        assert sf.restful("composite/sobjects/Contact/Ext__c", method="PATCH", json=body)[0]["success"]
    return sf.session_id


def pubsub(token):
    stub = stubs.PubSubStub(grpc.insecure_channel(urlsplit(salesforce_url).netloc))
    metadata = (("accesstoken", token), ("instanceurl", salesforce_url), ("tenantid", "00D000000000001EAA"))
    topic = "/data/ContactChangeEvent"
    assert stub.GetTopic(pb.TopicRequest(topic_name=topic), metadata=metadata).can_subscribe
    error = raises(grpc.RpcError, lambda: stub.GetTopic(pb.TopicRequest(topic_name=topic)))
    assert error.code() == grpc.StatusCode.UNAUTHENTICATED

    def read(count, **first):
        fetches, events = queue.Queue(), []
        fetches.put(pb.FetchRequest(num_requested=100, **first))
        call = stub.Subscribe(iter(fetches.get, None), metadata=metadata, timeout=60)
        for response in call:
            events += response.events
            assert response.latest_replay_id
            if len(events) >= count:
                call.cancel()
                return events
            if response.pending_num_requested == 0:
                fetches.put(pb.FetchRequest(num_requested=100))

    def decode(consumed):
        info = stub.GetSchema(pb.SchemaRequest(schema_id=consumed.event.schema_id), metadata=metadata)
        return fastavro.schemaless_reader(io.BytesIO(consumed.event.payload), json.loads(info.schema_json))

    events = read(122, topic_name=topic, replay_preset=pb.EARLIEST)
    update = decode(read(1, topic_name=topic, replay_preset=pb.CUSTOM, replay_id=events[-2].replay_id)[0])
    assert update["MailingAddress"]["City"] == "Brno" and "2-0x02" in update["ChangeEventHeader"]["changedFields"], update
    assert decode(read(1, topic_name="/event/Order__e", replay_preset=pb.EARLIEST)[0])["Number__c"] == "1"
    error = raises(grpc.RpcError, lambda: read(1, topic_name=topic, replay_preset=pb.CUSTOM, replay_id=b"x"))
    assert dict(error.trailing_metadata())["error-code"].endswith("replayid.corrupted")


def servicenow():
    url = servicenow_url.replace("http:", "https:")
    raises(AuthenticationException, pysnc.ServiceNowClient(url, ("admin", "wrong")).GlideRecord("incident").query)
    client = pysnc.ServiceNowClient(url, pysnc.ServiceNowPasswordGrantFlow("admin", "secret", "client", "client-secret"))
    ids = []
    for i in range(5):
        row = client.GlideRecord("incident")
        row.initialize()
        row.number = str(i)
        ids.append(str(row.insert()))
    rows = client.GlideRecord("incident", batch_size=2)
    rows.add_query("number", ">", "1").add_or_condition("number", "0")
    rows.order_by("number")
    rows.query()
    assert [str(r.number) for r in rows] == ["0", "2", "3", "4"]
    row = client.GlideRecord("incident")
    assert row.get(ids[0])
    row.number = "changed"
    row.update()
    row = client.GlideRecord("incident")
    assert row.get(ids[1]) and row.delete()
    assert not client.GlideRecord("incident").get(ids[1])


original_send = requests.adapters.HTTPAdapter.send
send_to(salesforce_url)
pubsub(rest())
send_to(servicenow_url)
servicenow()
