package security

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/exposure"
	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/shell"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// probes is all that a secured process serves over HTTP without credentials. The metrics have no names.
const probes = "/healthz /readyz /metrics"

// expectPorts compares the ports of a process and its children with a list. Each line has a port's
// address and its description. names replaces the addresses of free ports.
func expectPorts(t *testing.T, pid int, names map[string]string, want ...string) {
	t.Helper()
	prober := exposure.Prober{Names: []string{privateTopic}}
	slices.Sort(want)
	wait.Equal(t, waitTimeout, strings.Join(want, "\n"), func() string { // names reach the metrics with a delay
		var lines []string
		for _, socket := range exposure.Listening(t, pid) {
			address := socket.Address.String()
			name, known := names[address]
			if !known && names != nil && socket.Address.Addr().IsLoopback() {
				name = "other"
			} else if !known {
				name = address
			}
			lines = append(lines, name+" "+prober.Describe(t.Context(), address))
		}
		slices.Sort(lines)
		return strings.Join(lines, "\n")
	})
}

func portsOf(n *node.Node) map[string]string {
	return map[string]string{n.Kafka: "clients", n.Controller: "controller", n.HTTP: "metrics"}
}

// standaloneServices maps each service to the path that shows its data to every caller of an open cluster.
var standaloneServices = map[string]string{
	"balancer": " /kafkacruisecontrol/state", "connect": " /connectors", "console": " /api/clusters", "mirror": "",
	"registry": " /subjects", "rest": " /topics(names)", "sql": " /moldau/catalog",
}

// expectServicePorts starts each service in turn. want returns the descriptions of its HTTP port and of the
// PostgreSQL port.
func expectServicePorts(t *testing.T, n *node.Node, settings []string, want func(string) (http, postgres string)) {
	for name := range standaloneServices {
		t.Run(name, func(t *testing.T) {
			own := map[string][]string{
				"console": {"schema.registry.url=", "connect.url=", "moldau.console.sql.url="},
				"connect": {"offset.storage.partitions=1", "status.storage.partitions=1"},
				"mirror":  {"source.bootstrap.servers=" + node.Start(t, node.Options{}).Kafka},
				"rest":    {"schema.registry.url="},
				"sql":     {"ksql.streams.state.dir=" + t.TempDir(), "ksql.schema.registry.url=", "ksql.connect.url="},
			}
			service := node.StartService(t, name, n.Kafka, append(own[name], settings...)...)
			http, postgres := want(name)
			lines := []string{"api http: " + http}
			if name == "sql" {
				lines = append(lines, "other postgresql: "+postgres)
			}
			names := map[string]string{strings.TrimPrefix(service.URL, "http://"): "api"}
			expectPorts(t, service.Process.Pid, names, lines...)
		})
	}
}

func TestPortsOfOpenNode(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Flags: node.SetFlags("group.initial.rebalance.delay.ms=0")})
	sharedNode{n, t}.succeeds("", "topic create "+privateTopic)
	expectPorts(t, n.PID, portsOf(n), "clients kafka: metadata(names) quorum", "controller kafka: quorum",
		"metrics http: "+probes+"(names) /debug/pprof/ /debug/slow")
	expectServicePorts(t, n, nil, func(service string) (string, string) {
		return probes + standaloneServices[service], "session"
	})
}

func TestPortsOfSecuredNode(t *testing.T) {
	t.Parallel()
	n := startSharedNode(t, node.SetFlags("moldau.http.metrics.public=false")...)
	n.succeeds("root", "topic create "+privateTopic)
	expectPorts(t, n.PID, portsOf(n.Node), "clients kafka: nothing", "controller kafka: nothing",
		"metrics http: "+probes)
	expectServicePorts(t, n.Node, scramLogin(), func(string) (string, string) { return probes, "nothing" })
}

// The generated cluster has fixed ports, so it runs in a network namespace.
func TestPortsOfGeneratedCluster(t *testing.T) {
	hosts.RunPrepared(t, func() string { return node.Binary(t) }, func(network *hosts.Network, binary string) {
		dir := t.TempDir()
		env := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "XDG_CONFIG_HOME=" + dir}
		start := func(command string) *shell.Process {
			out, err := os.CreateTemp(dir, "log")
			if err != nil {
				t.Fatal(err)
			}
			return shell.Start(t, dir, env, out, binary+" "+command)
		}
		if out, err := start("cluster init --hosts 127.0.0.1 --with all,rest,balancer").Wait(); err != nil {
			t.Fatal(err, out)
		}
		process := start("start --config " + filepath.Join(dir, "cluster/hosts/127.0.0.1/server.properties"))
		wait.For(t, waitTimeout, func() error {
			_, err := start("topic create " + privateTopic).Wait()
			return err
		})
		want := []string{
			"127.0.0.1:5433 postgresql: nothing", "127.0.0.1:9092 kafka+tls: nothing",
			"127.0.0.1:9093 kafka+tls: nothing", "127.0.0.1:9644 https: /healthz /readyz",
		}
		for _, port := range []int{8080, 8081, 8082, 8083, 8088, 9090} {
			want = append(want, fmt.Sprintf("127.0.0.1:%d https: %s", port, probes))
		}
		expectPorts(t, process.Pid, nil, want...)
	})
}
