package redis

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// texts returns records from arguments of the form KEY=VALUE. Without a value, the record is a tombstone.
func texts(arguments ...string) []sdk.Record {
	records := conntest.Numbered("t", len(arguments))
	for i, argument := range arguments {
		key, value, ok := strings.Cut(argument, "=")
		records[i].Key, records[i].Value = sdk.Data{Value: key}, sdk.Data{}
		if ok {
			records[i].Value.Value = value
		}
	}
	return records
}

// migrating writes to a slot that is half moved from a to b, with and without a repeated key.
func migrating(a, b, cluster node) {
	t, bench := a.t, cluster.bench("redis.type=STRING redis.keyspace={f}")
	slot := fmt.Sprint(a.do("CLUSTER", "KEYSLOT", "f"))
	must(t, bench.TryPut(texts("old=0", "moving=0")))
	b.do("CLUSTER", "SETSLOT", slot, "IMPORTING", a.do("CLUSTER", "MYID").(string))
	a.do("CLUSTER", "SETSLOT", slot, "MIGRATING", b.do("CLUSTER", "MYID").(string))
	must(t, bench.TryPut(texts("old=1", "new=1")))
	must(t, bench.TryPut(texts("moving", "moving=1", "old=2", "moving=2")))
	if got := fmt.Sprintln(cluster.do("GET", "{f}:old"), cluster.do("GET", "{f}:new"), cluster.do("GET", "{f}:moving"), b.do("CLUSTER", "COUNTKEYSINSLOT", slot)); got != "2 1 2 2\n" {
		t.Errorf("got %s", got)
	}
	err := cluster.bench("redis.type=STRING redis.keyspace={f} redis.wait.replicas=1 redis.wait.timeout=1").TryPut(texts("other=1"))
	conntest.WantError(t, err, "only 0 replicas")
}

// replicaOf starts a replica, and waits until it confirms writes.
func replicaOf(primary node, options ...string) node {
	primary.do("CONFIG", "SET", "repl-diskless-sync-delay", "0")
	replica := start(primary.t, options...)
	replica.do("REPLICAOF", "127.0.0.1", fmt.Sprint(primary.Port))
	wait.For(primary.t, waitTimeout, func() error { return primary.bench("redis.type=STRING redis.wait.replicas=1").TryPut(texts("ready=1")) })
	return replica
}

// A repeated delete changes nothing, and must still wait until a replica has the first one.
func TestRepeatedDeleteWaits(t *testing.T) {
	t.Parallel()
	primary := start(t)
	replica := replicaOf(primary)
	primary.do("SET", "t:k", "v")
	primary.do("HSET", "t:h", "a", "1", "b", "2")
	nulls := texts("h")
	nulls[0].Value.Value = map[string]any{"a": nil}
	replica.do("CLIENT", "PAUSE", "600000", "WRITE") // the replica stays connected, and applies nothing
	const waiting = " redis.wait.replicas=1 redis.wait.timeout=20"
	for range 2 {
		conntest.WantError(t, primary.bench("redis.type=STRING"+waiting).TryPut(texts("k")), "only 0 replicas")
		conntest.WantError(t, primary.bench("redis.type=HASH"+waiting).TryPut(nulls), "only 0 replicas")
	}
	replica.do("CLIENT", "UNPAUSE")
	wait.For(t, waitTimeout, func() error { return primary.bench("redis.type=HASH" + waiting).TryPut(nulls) })
	if got := fmt.Sprintln(replica.do("EXISTS", "t:k"), replica.do("HGETALL", "t:h")); got != "0 [b 2]\n" {
		t.Errorf("the replica has %s", got)
	}
}

func TestSentinel(t *testing.T) {
	t.Parallel()
	peer.Heavy(t)
	primary := start(t)
	replica := replicaOf(primary)
	file := filepath.Join(t.TempDir(), "sentinel.conf")
	must(t, os.WriteFile(file, fmt.Appendf(nil, "sentinel monitor main 127.0.0.1 %d 1\nsentinel down-after-milliseconds main 3000\nsentinel failover-timeout main 5000\nrequirepass watch\n", primary.Port), 0o600))
	sentinel := sdktest.RedisSentinel(t, file)
	config := conntest.Config{"redis.uri": fmt.Sprintf("redis-sentinel://127.0.0.1:%d#main", sentinel.Port), "redis.type": "STRING"}
	conntest.WantProblem(t, Sink(), config, "redis.password", "redis.sentinel.password")
	config = config.With("redis.sentinel.password=watch")
	conntest.WantProblem(t, Sink(), config.With(fmt.Sprintf("redis.uri=redis-sentinel://127.0.0.1:%d#other", sentinel.Port)), "redis.uri", "other")
	task := conntest.OpenSink(t, Sink(), config)
	must(t, task.Put(t.Context(), texts("a=1")))
	watcher := node{sentinel, conntest.Config{"redis.host": fmt.Sprint("127.0.0.1:", sentinel.Port), "redis.password": "watch"}, t}
	wait.True(t, waitTimeout, "the sentinel to know the replica", func() bool {
		return strings.Contains(fmt.Sprint(watcher.do("SENTINEL", "REPLICAS", "main")), "master-link-status ok")
	})
	primary.Stop()
	wait.For(t, waitTimeout, func() error {
		err := task.Put(t.Context(), texts("b=2"))
		if !sdk.IsRetriable(err) {
			must(t, err)
		}
		return err
	})
	if got := replica.do("GET", "t:b"); got != "2" {
		t.Errorf("the new primary has %v", got)
	}
}
