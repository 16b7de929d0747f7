package redis

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
)

var must = conntest.Check

func TestURIs(t *testing.T) {
	for uri, want := range map[string]string{
		"REDIS://p%40ss@[::1]": "[[::1]:6379] 0  p@ss", "redis://u:a@b@127.0.0.1:1/3": "[127.0.0.1:1] 3  a@b",
		"redis-sentinel://s@127.0.0.1,127.0.0.2:1/2#main": "[127.0.0.1:26379 127.0.0.2:1] 2 main s", "redis-sentinel://127.0.0.1?sentinelMasterId=m": "[127.0.0.1:26379] 0 m ",
	} {
		var s server
		must(t, s.parseURI(uri))
		if got := fmt.Sprintf("%v %d %s %s", s.addresses, s.database, s.master, s.password); got != want {
			t.Errorf("%s: got %q, want %q", uri, got, want)
		}
	}
}

func TestInvalidConfiguration(t *testing.T) {
	for properties, want := range map[string][2]string{
		"redis.uri=redis-sentinel://127.0.0.1:0": {"redis.uri", "Sentinel"}, "redis.uri=redis://127.0.0.1:0/x": {"redis.uri", "database number"},
		"redis.host=127.0.0.1:0,127.0.0.2:0": {"redis.host", "redis.cluster"}, "redis.cacert=ca.pem": {"redis.tls", "must be true"},
		"redis.keyspace=": {"redis.keyspace", "stream"}, "redis.keyspace=${key}": {"redis.keyspace", "placeholder"}, "redis.type=SET": {"redis.type", "STREAM, HASH, STRING"},
	} {
		conntest.WantProblem(t, Sink(), conntest.Config{"redis.host": "127.0.0.1:0"}.With(properties), want[0], want[1])
	}
}

func TestCommands(t *testing.T) {
	for _, c := range []struct {
		properties string
		value      any
		want       string
	}{
		{"redis.type=STRING", "v", "[SET t:k v]"},
		{"redis.command=SET redis.keyspace= redis.key.ttl=5", map[string]any{"a": true}, `[SET k {"a":true} EX 5]`},
		{"redis.type=HASH", nil, "[DEL t:k]"},
		{"redis.type=HASH", map[string]any{"a": int64(1), "b": []any{"x"}}, `[HSET t:k a 1 b ["x"]]`},
		{"redis.type=HASH", map[string]any{"a": "", "b": nil}, "[EVAL " + hashScript + " 1 t:k 0 2 a  b]"},
		{"redis.type=HASH", map[string]any{"a": "x", "b": "__debezium_unavailable_value"}, "[HSET t:k a x]"},
		{"redis.type=HASH", map[string]any{"b": "__debezium_unavailable_value"}, "[EVAL " + hashScript + " 1 t:k 0 0]"},
		{"redis.type=STREAM", "v", "[0 1700000000000 0 0 2 value v]"},
	} {
		records := conntest.Schemaless("t", c.value)
		records[0].Key = sdk.Data{Value: "k"}
		batch, err := conntest.OpenSink(t, Sink(), conntest.Config{"redis.host": "127.0.0.1:0"}.With(c.properties)).(*sink).batch(records)
		if must(t, err); fmt.Sprint(batch[0].command) != c.want {
			t.Errorf("%s: got %v, want %s", c.properties, batch[0].command, c.want)
		}
	}
}

// The replies are those of Redis 6.2.
func TestScriptErrors(t *testing.T) {
	const prefix = "Error running script (call to f_5d7e3a1b9c): @user_script:2: "
	for reply, code := range map[string]string{
		prefix + "WRONGTYPE Operation against a key holding the wrong kind of value":         "WRONGTYPE",
		prefix + "@user_script: 2: -OOM command not allowed when used memory > 'maxmemory'.": "OOM",
		prefix + "@user_script: 2: -READONLY You can't write against a read only replica.":   "READONLY",
	} {
		if !startsWithCode(reply, []string{code}) || startsWithCode(reply, []string{"BUSY"}) {
			t.Errorf("%s: want only %s", reply, code)
		}
	}
}
