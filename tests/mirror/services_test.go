package mirror

import (
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

func status(method, url, body string) int {
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return 0
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

func awaitStatus(t *testing.T, want int, method, url, body string) {
	t.Helper()
	wait.For(t, waitTimeout, func() error {
		got := status(method, url, body)
		return wait.Expect(got == want, "%s %s returns %d, want %d", method, url, got, want)
	})
}

func register(t *testing.T, url, subject, kind string) {
	t.Helper()
	awaitStatus(t, http.StatusOK, "POST", url+"/subjects/"+subject+"/versions", `{"schema":"\"`+kind+`\""}`)
}

// The primary's registry keeps running while a failback replaces its topic.
func TestRegistryFollowsFailback(t *testing.T) {
	t.Parallel()
	primary, standby := start(t), start(t)
	registry := node.Service(t, "registry", primary.address)
	register(t, registry, "common", "int")
	out := runMirror(t, primary, standby)
	awaitCopies(t, primary, standby, "_schemas")
	stop(t, out)
	register(t, registry, "lost", "long")
	operate(t, "failover", primary, standby)
	register(t, node.Service(t, "registry", standby.address), "standby", "string")

	contains(t, operate(t, "reverse", standby, primary, "--save", t.TempDir()), "recreated topic _schemas")
	runMirror(t, standby, primary)
	operate(t, "promote", standby, primary)
	awaitStatus(t, http.StatusOK, "GET", registry+"/subjects/standby/versions", "")
	register(t, registry, "new", "float")
	must(t, same(strings.TrimSpace(get(t, registry+"/subjects")), `["common","new","standby"]`))
}

// A service is not ready while its topic is missing, and then serves the content of the new topic.
func TestServicesReloadRecreatedTopics(t *testing.T) {
	t.Parallel()
	c := start(t)
	c.create("in", 1)
	connect := node.Service(t, "connect", c.address, "offset.storage.partitions=1", "status.storage.partitions=1")
	sql := node.Service(t, "sql", c.address, "ksql.service.id=s", "ksql.streams.state.dir="+t.TempDir())
	balancer := node.StartService(t, "balancer", c.address)
	runMirror(t, c, c)
	connector := `{"name":"out","config":{"connector.class":"file-sink","topics":"in","file":"` + t.TempDir() + `/out"}}`
	const stream = `{"ksql":"CREATE STREAM s (a INT) WITH (KAFKA_TOPIC='in', VALUE_FORMAT='JSON');"}`
	create := func() { // each request fails if the object exists
		awaitStatus(t, http.StatusCreated, "POST", connect+"/connectors", connector)
		awaitStatus(t, http.StatusOK, "POST", sql+"/ksql", stream)
	}
	create()

	topics := []string{"connect-configs", "_moldau-sql-s_commands", "_moldau-balancer"}
	urls := []string{connect, sql, balancer.URL}
	deleted, err := c.DeleteTopics(t.Context(), append(topics, "_moldau-mirror")...)
	must(t, errors.Join(err, deleted.Error()))
	for i, url := range urls {
		awaitStatus(t, http.StatusServiceUnavailable, "GET", url+"/readyz", "")
		contains(t, get(t, url+"/readyz"), "topic "+topics[i]+" was deleted")
		c.create(topics[i], 1, "cleanup.policy=compact")
	}
	for _, url := range urls {
		awaitStatus(t, http.StatusOK, "GET", url+"/readyz", "")
		awaitStatus(t, http.StatusOK, "GET", url+"/metrics", "")
	}
	contains(t, balancer.Log(), "reloading the state")
	create()
	wait.For(t, waitTimeout, func() error { return same(c.status().Name, "default") })
}

// The broker returns with an older copy of its disk, so the topic keeps its ID and loses its last records.
func TestRegistryReloadsTruncatedTopic(t *testing.T) {
	t.Parallel()
	c := start(t)
	registry := node.Service(t, "registry", c.address)
	register(t, registry, "kept", "int")
	older := filepath.Join(t.TempDir(), "older")
	must(t, errors.Join(c.node.Stop(), os.CopyFS(older, os.DirFS(c.node.Data))))
	newer := node.Start(t, options(t, c.node.Data, c.address, nil))
	register(t, registry, "lost", "long")
	must(t, newer.Stop())
	node.Start(t, options(t, older, c.address, nil))
	awaitStatus(t, http.StatusNotFound, "GET", registry+"/subjects/lost/versions", "")
	register(t, registry, "new", "float")
	must(t, same(strings.TrimSpace(get(t, registry+"/subjects")), `["kept","new"]`))
}

func TestMirrorWaitsDuringDrill(t *testing.T) {
	t.Parallel()
	from, to := start(t), start(t)
	from.create("orders", 1)
	moldau(t, "config", "alter", "broker", "--config", "moldau.drill=true", "-b", to.address)
	address := ports.Address(t)
	mirror := exec.CommandContext(t.Context(), node.Binary(t), "mirror", "run", "--from", from.address, "--to", to.address, "--listen", address, "--set", "sync.interval.ms=100")
	must(t, mirror.Start())
	t.Cleanup(func() { _ = mirror.Wait() })
	awaitStatus(t, http.StatusOK, "GET", "http://"+address+"/healthz", "")
	wait.For(t, waitTimeout, func() error { return same(strings.Contains(get(t, "http://"+address+"/readyz"), "is a drill"), true) })
	must(t, same(to.config("orders", "moldau.mirror.state"), ""))
	moldau(t, "config", "alter", "broker", "--delete", "moldau.drill", "-b", to.address)
	awaitCopies(t, from, to, "orders")
}
