"""Uses the fake of BigQuery through Google's libraries. Arguments: the address and a service account key."""
import json
import sys

import grpc
from google.api_core import exceptions
from google.auth.transport.requests import Request
from google.cloud.bigquery_storage_v1 import BigQueryWriteClient, types
from google.cloud.bigquery_storage_v1.services.big_query_write.transports import BigQueryWriteGrpcTransport
from google.oauth2 import service_account
from google.protobuf.descriptor_pb2 import DescriptorProto, FieldDescriptorProto as Field
from grpc_status import rpc_status

credentials = service_account.Credentials.from_service_account_info(json.loads(sys.argv[2]), scopes=["https://www.googleapis.com/auth/bigquery"])
credentials.refresh(Request())
auth = [("authorization", "Bearer " + credentials.token)]
client = BigQueryWriteClient(transport=BigQueryWriteGrpcTransport(channel=grpc.insecure_channel(sys.argv[1])))
table = client.table_path("test-project", "data", "t")
stream = client.create_write_stream(parent=table, write_stream=types.WriteStream(type_=types.WriteStream.Type.COMMITTED), metadata=auth)
assert stream.type_ == types.WriteStream.Type.COMMITTED, stream
Code = types.StorageError.StorageErrorCode


def append(offset, rows, column="id"):
    descriptor = DescriptorProto(name="Row", field=[Field(name=column, number=1, type=Field.TYPE_INT64, label=Field.LABEL_OPTIONAL)])
    data = types.AppendRowsRequest.ProtoData(writer_schema=types.ProtoSchema(proto_descriptor=descriptor), rows=types.ProtoRows(serialized_rows=rows))
    request = types.AppendRowsRequest(write_stream=stream.name, offset=offset, proto_rows=data)
    [response] = client.append_rows(iter([request]), metadata=auth + [("x-goog-request-params", "write_stream=" + stream.name)])
    return response


def codes(status):
    detail = types.StorageError.pb()()
    assert status.details[0].Unpack(detail), status
    return status.code, detail.code


assert append(0, [b"\x08\x01"]).append_result.offset == 0
assert codes(append(0, [b"\x08\x01"]).error) == (grpc.StatusCode.ALREADY_EXISTS.value[0], Code.OFFSET_ALREADY_EXISTS)
assert codes(append(5, [b"\x08\x01"]).error) == (grpc.StatusCode.OUT_OF_RANGE.value[0], Code.OFFSET_OUT_OF_RANGE)
[error] = append(1, [b"\x08\x02", b""]).row_errors
assert error.index == 1 and error.code == types.RowError.RowErrorCode.FIELDS_ERROR and "required" in error.message, error
assert append(1, [b"\x08\x02"]).append_result.offset == 1
try:
    append(2, [b"\x08\x03"], column="other")
    sys.exit("an unknown column was accepted")
except exceptions.InvalidArgument as e:
    assert codes(rpc_status.from_call(e.response))[1] == Code.SCHEMA_MISMATCH_EXTRA_FIELDS
assert client.finalize_write_stream(name=stream.name, metadata=auth).row_count == 2
assert codes(append(2, [b"\x08\x03"]).error)[1] == Code.STREAM_FINALIZED
