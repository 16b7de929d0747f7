"""Uses the fake of Snowflake through Snowflake's SDK. Arguments: the port and a private key."""
import signal
import sys

from snowflake.ingest.streaming import StreamingIngestClient

signal.alarm(120)
client = StreamingIngestClient("test", "DB", "PUBLIC", "T-STREAMING", properties={
    "account": "ORG-ACCOUNT", "user": "SINK", "role": "LOADER", "private_key": sys.argv[2],
    "url": "https://127.0.0.1:" + sys.argv[1], "scheme": "https", "host": "127.0.0.1", "port": sys.argv[1],
})
channel, status = client.open_channel("C")
assert status.latest_committed_offset_token is None, status
channel.append_rows([{"id": 1}, {"id": "invalid"}], "0", "1")
channel.wait_for_commit(lambda token: token == "1", timeout_seconds=60)
status = channel.get_channel_status()
counts = status.rows_inserted_count, status.rows_error_count, status.last_error_offset_token_upper_bound
assert counts == (1, 1, "1"), counts
channel.close()
assert client.open_channel("C")[1].latest_committed_offset_token == "1"
