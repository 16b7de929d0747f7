package mirror

import (
	"errors"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const commandTopic = "_moldau-sql-s_commands"

func startSQL(t *testing.T, c *cluster) string {
	t.Helper()
	return node.Service(t, "sql", c.address, "ksql.service.id=s", "ksql.streams.state.dir="+t.TempDir())
}

func awaitUnready(t *testing.T, url, reason string) {
	t.Helper()
	wait.For(t, waitTimeout, func() error {
		got := get(t, url+"/readyz")
		return wait.Expect(strings.Contains(got, reason), "/readyz returns %q, want %q", got, reason)
	})
}

func TestReloadCreatesNoTopic(t *testing.T) {
	t.Parallel()
	c := start(t)
	connect := node.StartService(t, "connect", c.address, "offset.storage.partitions=1", "status.storage.partitions=1")
	deleted, err := c.DeleteTopics(t.Context(), "connect-configs", "connect-offsets")
	must(t, errors.Join(err, deleted.Error()))
	awaitUnready(t, connect.URL, "was deleted")
	c.create("connect-configs", 1, "cleanup.policy=compact")
	wait.For(t, waitTimeout, func() error { return same(strings.Contains(connect.Log(), "reloading the state"), true) })
	awaitUnready(t, connect.URL, "topic connect-offsets was deleted")
	c.create("connect-offsets", 1, "cleanup.policy=compact")
	awaitStatus(t, http.StatusOK, "GET", connect.URL+"/readyz", "")
}

// The topics return as empty mirror topics. The registry waits for the copy, and SQL for the promotion.
func TestReloadAwaitsMirrorTopic(t *testing.T) {
	t.Parallel()
	primary, standby := start(t), start(t)
	primary.create("in", 1)
	registry, sql := node.Service(t, "registry", primary.address), startSQL(t, primary)
	register(t, registry, "first", "int")
	awaitStatus(t, http.StatusOK, "POST", sql+"/ksql", `{"ksql":"CREATE STREAM s (a INT) WITH (KAFKA_TOPIC='in', VALUE_FORMAT='JSON');"}`)
	const topics = "_schemas|" + commandTopic
	out := runMirror(t, primary, standby, "topics="+topics)
	awaitCopies(t, primary, standby, "_schemas", commandTopic)
	stop(t, out)
	deleted, err := primary.DeleteTopics(t.Context(), "_schemas", commandTopic)
	must(t, errors.Join(err, deleted.Error()))
	operate(t, "failover", primary, standby)
	operate(t, "reverse", standby, primary, "--save", t.TempDir())
	awaitUnready(t, registry, "neither caught up nor been promoted")
	must(t, same(status("GET", registry+"/schemas/ids/1", ""), http.StatusServiceUnavailable))
	awaitUnready(t, sql, "read-only mirror topic")

	runMirror(t, standby, primary, "topics="+topics)
	awaitStatus(t, http.StatusOK, "GET", registry+"/readyz", "")
	must(t, same(status("GET", registry+"/schemas/ids/1", ""), http.StatusOK))
	awaitUnready(t, sql, "read-only mirror topic")
	operate(t, "promote", standby, primary, "--topics", topics)
	awaitStatus(t, http.StatusOK, "POST", sql+"/ksql", `{"ksql":"DESCRIBE s;"}`)
}

// A failback that truncates nothing causes no reload. The standby's commands must not start queries as they arrive.
func TestSQLAwaitsPromotionWithoutReload(t *testing.T) {
	t.Parallel()
	primary, standby := start(t), start(t)
	primary.create("in", 1)
	standby.create("in", 1)
	sql := startSQL(t, primary)
	awaitStatus(t, http.StatusOK, "POST", sql+"/ksql", `{"ksql":"CREATE STREAM s (a INT) WITH (KAFKA_TOPIC='in', VALUE_FORMAT='JSON');"}`)
	out := runMirror(t, primary, standby, "topics="+commandTopic)
	awaitCopies(t, primary, standby, commandTopic)
	stop(t, out)

	address := ports.Address(t)
	second := exec.CommandContext(t.Context(), node.Binary(t), "sql", "server", "-b", standby.address, "--listen", address,
		"--set", "ksql.service.id=s", "--set", "moldau.sql.postgres.listener=none", "--set", "ksql.streams.state.dir="+t.TempDir())
	must(t, second.Start())
	t.Cleanup(func() { _ = second.Wait() })
	awaitStatus(t, http.StatusOK, "GET", "http://"+address+"/healthz", "")
	awaitUnready(t, "http://"+address, "read-only mirror topic")
	operate(t, "failover", primary, standby)
	awaitStatus(t, http.StatusOK, "POST", "http://"+address+"/ksql", `{"ksql":"CREATE STREAM later (a INT) WITH (KAFKA_TOPIC='in', VALUE_FORMAT='JSON');"}`)

	operate(t, "reverse", standby, primary, "--save", t.TempDir())
	runMirror(t, standby, primary, "topics="+commandTopic)
	awaitUnready(t, sql, "read-only mirror topic")
	operate(t, "promote", standby, primary, "--topics", commandTopic)
	awaitStatus(t, http.StatusOK, "GET", sql+"/readyz", "")
	awaitStatus(t, http.StatusOK, "POST", sql+"/ksql", `{"ksql":"DESCRIBE later;"}`)
}
