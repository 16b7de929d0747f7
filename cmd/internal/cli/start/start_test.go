package start

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/cmd/internal/node"
	"github.com/moldau/moldau/internal/client/clikit"
)

func TestStartProperties(t *testing.T) {
	file := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(file, []byte("node.id=5\nlog.dirs=/file\nnum.partitions=4\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := options{
		config: file, data: "/flag", nodeID: 7, http: "127.0.0.1:0", listen: "127.0.0.1:9999", advertise: "example.org:30000",
		controllerListen: "127.0.0.1:9998", set: []string{"num.partitions=6", "compression.type=zstd", "process.roles=broker,controller"},
	}
	properties, err := startProperties(&s)
	if err != nil {
		t.Fatal(err)
	}
	b, report, err := config.Load(properties)
	if err != nil {
		t.Fatal(err)
	}
	if b.NodeID != 7 || b.LogDirs[0] != "/flag" || b.NumPartitions != 6 || b.HTTPListen != "127.0.0.1:0" || len(report.Warnings) != 0 {
		t.Errorf("got %+v, %v", b, report)
	}
	if b.ClientListeners()[0].Address() != "127.0.0.1:9999" || b.ControllerListeners()[0].Address() != "127.0.0.1:9998" || b.Advertised[0].Address() != "example.org:30000" {
		t.Errorf("got %v, advertised %v", b.Listeners, b.Advertised)
	}
}

// An empty address disables HTTP. An absent flag leaves it enabled.
func TestStartWithoutHTTP(t *testing.T) {
	for _, closed := range []bool{false, true} {
		properties, err := startProperties(&options{nodeID: -1, httpClosed: closed})
		if err != nil {
			t.Fatal(err)
		}
		if b, _, err := config.Load(properties); err != nil || (b.HTTPListen == "") != closed {
			t.Errorf("closed %t: HTTP at %q, %v", closed, b.HTTPListen, err)
		}
	}
}

func TestStartOfClusterNodes(t *testing.T) {
	for _, c := range []struct {
		s          options
		controller bool
	}{
		{options{nodeID: -1}, true},
		{options{nodeID: -1, listen: "h:1"}, true},
		{options{nodeID: -1, controllerListen: "h:1"}, true},
		{options{nodeID: 2, listen: "h2:1", controllerListen: "h2:2", voters: "1@h1:2,2@h2:2,3@h3:2"}, true},
		{options{nodeID: 4, listen: "h4:1", voters: "1@h1:2,2@h2:2,3@h3:2"}, false},
		{options{nodeID: 4, listen: "h4:1", join: "h1:2"}, false},
		{options{nodeID: 4, roles: "broker", listen: "h4:1", join: "h1:2"}, false},
	} {
		properties, err := startProperties(&c.s)
		if err != nil {
			t.Fatal(err)
		}
		b, _, err := config.Load(properties)
		if err != nil || b.IsController != c.controller || !b.IsBroker || (len(b.ControllerListeners()) > 0) != c.controller {
			t.Errorf("%+v: got %+v, %v", c.s, b, err)
		}
	}
}

// A controller-only node needs no client listener, regardless of how its role is set.
func TestControllerOnlyNode(t *testing.T) {
	for _, s := range []options{
		{nodeID: 1, controllerListen: "h1:2", voters: "1@h1:2", roles: "controller"},
		{nodeID: 1, controllerListen: "h1:2", voters: "1@h1:2", set: []string{"process.roles=controller"}},
		{nodeID: 1, controllerListen: "h1:2", join: "h2:2", roles: "controller"},
		{nodeID: 1, voters: "1@h1:2", roles: "controller"},
	} {
		properties, err := startProperties(&s)
		if err != nil {
			t.Fatal(err)
		}
		b, _, err := config.Load(properties)
		if err != nil || b.IsBroker || !b.IsController || len(b.ClientListeners()) != 0 || len(b.ControllerListeners()) != 1 {
			t.Errorf("%+v: got %+v, %v", s, b, err)
		}
	}
}

// Flags replace the file's listeners of the same kind, and keep the others.
func TestListenersOfFileAndFlags(t *testing.T) {
	const both = "listeners=INTERNAL://:9092, CTL://:9093\ncontroller.listener.names=CTL\nadvertised.listeners=INTERNAL://h:9092,CTL://h:9093\n"
	for _, c := range []struct {
		file                  string
		s                     options
		listeners, advertised string
	}{
		{"", options{}, "", ""},
		{"", options{listen: "x:1"}, "PLAINTEXT://x:1", ""},
		{"", options{advertise: "x:1"}, "", "PLAINTEXT://x:1"},
		{both, options{}, "", ""},
		{both, options{listen: "x:1"}, "INTERNAL://x:1,CTL://:9093", ""},
		{both, options{advertise: "x:1"}, "", "INTERNAL://x:1,CTL://h:9093"},
		{both, options{controllerListen: "x:1"}, "INTERNAL://:9092,CTL://x:1", "INTERNAL://h:9092,CTL://x:1"},
		{"listeners=CONTROLLER://:9093\n", options{controllerListen: "x:1"}, "CONTROLLER://x:1", ""},
	} {
		file, err := config.ParseProperties("f", strings.NewReader(c.file))
		if err != nil {
			t.Fatal(err)
		}
		if listeners, advertised := c.s.listeners(file); listeners != c.listeners || advertised != c.advertised {
			t.Errorf("%q with %+v: got %q, advertised %q", c.file, c.s, listeners, advertised)
		}
	}
}

func TestReadyLine(t *testing.T) {
	for _, c := range []struct {
		bound   node.Addresses
		program string
		want    string
	}{
		{node.Addresses{Kafka: "127.0.0.1:9092", Controller: "127.0.0.1:9093", HTTP: "127.0.0.1:9644"}, "",
			"ready node=1 kafka=127.0.0.1:9092 controller=127.0.0.1:9093 http=127.0.0.1:9644 data=data\n"},
		{node.Addresses{Kafka: "127.0.0.1:9092", Controller: "127.0.0.1:9093", HTTP: ""}, "bin/moldau",
			"ready node=1 kafka=127.0.0.1:9092 controller=127.0.0.1:9093 data=data\n" +
				"  bin/moldau topic create first -p 3 --if-not-exists\n  echo hello | bin/moldau produce first\n  bin/moldau consume first -n 1\n"},
		{node.Addresses{Kafka: "127.0.0.1:40001,127.0.0.1:40002", Controller: "", HTTP: ""}, "moldau",
			"ready node=1 kafka=127.0.0.1:40001,127.0.0.1:40002 data=data\n" +
				"  moldau topic create first -p 3 --if-not-exists -b 127.0.0.1:40001\n  echo hello | moldau produce first -b 127.0.0.1:40001\n  moldau consume first -n 1 -b 127.0.0.1:40001\n"},
		{node.Addresses{Kafka: "[::]:9092", Controller: "", HTTP: ""}, "/it's here/moldau",
			"ready node=1 kafka=[::]:9092 data=data\n" +
				"  '/it'\\''s here/moldau' topic create first -p 3 --if-not-exists -b '[::]:9092'\n  echo hello | '/it'\\''s here/moldau' produce first -b '[::]:9092'\n" +
				"  '/it'\\''s here/moldau' consume first -n 1 -b '[::]:9092'\n"},
		{node.Addresses{Kafka: "", Controller: "127.0.0.1:9093", HTTP: ""}, "moldau", "ready node=1 controller=127.0.0.1:9093 data=data\n"},
	} {
		var out bytes.Buffer
		ready(&clikit.App{Out: &out}, config.Default(), c.bound, c.program)
		if out.String() != c.want {
			t.Errorf("got\n%swant\n%s", out.String(), c.want)
		}
	}
}

// The packaged properties file is valid, also with any one of its commented-out suggestions
// enabled.
func TestPackagedProperties(t *testing.T) {
	const name = "../../../../tools/dist/files/server.properties"
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	suggested := regexp.MustCompile(`(?m)^#([a-z.]+=.*)$`)
	lines := suggested.FindAllStringSubmatch(string(text), -1)
	if len(lines) < 5 {
		t.Fatalf("%s suggests %d settings", name, len(lines))
	}
	for _, line := range append([][]string{{"", ""}}, lines...) {
		properties, err := config.ParseProperties(name, strings.NewReader(string(text)+"\n"+line[1]+"\n"))
		if err != nil {
			t.Fatal(err)
		}
		b, report, err := config.Load(properties)
		voters := strings.HasPrefix(line[1], "controller.quorum.voters") // also needs listeners, as the file and a warning explain
		if err != nil || len(report.Warnings) > 0 != voters || b.LogDirs[0] != "/var/lib/moldau" {
			t.Errorf("with %q: got %+v, %+v, %v", line[1], b, report, err)
		}
	}
}

// With --env, variables configure the node, and flags override them.
func TestStartFromVariables(t *testing.T) {
	t.Setenv("KAFKA_NODE_ID", "7")
	t.Setenv("KAFKA_NUM_PARTITIONS", "5")
	t.Setenv("KAFKA_PROCESS_ROLES", "broker,controller")
	properties, err := startProperties(&options{env: true, nodeID: 8, data: "/flag"})
	if err != nil {
		t.Fatal(err)
	}
	b, _, err := config.Load(properties)
	if err != nil || b.NodeID != 8 || b.NumPartitions != 5 || b.LogDirs[0] != "/flag" {
		t.Errorf("got %+v, %v", b, err)
	}
	// The container's HTTP address must remain a default, so that the node can pick another port.
	if _, configured := b.Static.Get("moldau.http.listen"); configured {
		t.Error("moldau.http.listen counts as set")
	}
}
