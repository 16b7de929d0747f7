package security

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// rounds returns the properties for each step of the migration in docs/how-to/secure-a-cluster.md.
func rounds(t *testing.T) (blocks [][]string) {
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(root, "docs", "how-to", "secure-a-cluster.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(page), "\n## Migrate a running cluster from plaintext\n")
	text, _, _ = strings.Cut(text, "\n## ")
	for _, part := range strings.Split(text, "```properties\n")[1:] {
		part, _, _ = strings.Cut(part, "```")
		var block []string
		for line := range strings.Lines(part) {
			if line = strings.TrimSpace(line); line != "" {
				block = append(block, line)
			}
		}
		blocks = append(blocks, block)
	}
	if len(blocks) != 2 {
		t.Fatalf("the page has %d blocks of settings, want 2", len(blocks))
	}
	return blocks
}

// writer produces records sequentially and retries each until it is acknowledged.
type writer struct {
	client *kgo.Client
	stop   chan struct{}
	ended  chan struct{}
	acked  atomic.Int64
	err    error
}

func write(t *testing.T, opts ...kgo.Opt) *writer {
	client, err := kgo.NewClient(append(opts, kgo.DefaultProduceTopic("t"), kgo.RecordDeliveryTimeout(30*time.Second), kgo.MetadataMinAge(100*time.Millisecond))...)
	if err != nil {
		t.Fatal(err)
	}
	w := &writer{client: client, stop: make(chan struct{}), ended: make(chan struct{})}
	go func() {
		defer close(w.ended)
		for w.err == nil {
			select {
			case <-w.stop:
				return
			case <-time.After(5 * time.Millisecond):
			}
			if w.err = client.ProduceSync(context.Background(), kgo.StringRecord("x")).FirstErr(); w.err == nil {
				w.acked.Add(1)
			}
		}
	}()
	return w
}

// end stops the writer and returns the number of acknowledged records. An unacknowledged record
// fails the test.
func (w *writer) end(t *testing.T) int64 {
	t.Helper()
	close(w.stop)
	<-w.ended
	w.client.Close()
	if w.err != nil {
		t.Errorf("a client had an outage: %v", w.err)
	}
	return w.acked.Load()
}

// A cluster, including its controllers, migrates from plaintext to TLS and SASL by the documented
// steps, without a client outage.
func TestRollingMigrationToTLS(t *testing.T) {
	blocks := rounds(t)
	c := node.StartCluster(t)
	dir := t.TempDir()
	moldau := func(args ...string) {
		t.Helper()
		cmd := exec.Command(node.Binary(t), args...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "MOLDAU_BROKERS="+c.Seeds())
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	moldau("cert", "init")
	for id := 1; id <= node.Nodes; id++ {
		moldau("cert", "issue", fmt.Sprint("node", id), "--host", "127.0.0.1")
	}
	if err := os.WriteFile(filepath.Join(dir, "password"), []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	moldau("topic", "create", "t", "-p", "3", "-r", "3")

	// Each node has its own addresses and certificate. All other settings come from the page.
	var own [node.Nodes + 1]*strings.Replacer
	var over []string // the second listeners
	for id := int32(1); id <= node.Nodes; id++ {
		address := ports.Address(t)
		over = append(over, address)
		own[id] = strings.NewReplacer("0.0.0.0:9092", c.Node(id).Kafka, "0.0.0.0:9093", c.Node(id).Controller, "0.0.0.0:9094", address,
			"certs/node1", fmt.Sprintf("%s/certs/node%d", dir, id), "certs/ca", dir+"/certs/ca")
	}
	restart := func(round string, by func() []kgo.Opt, settings ...string) {
		t.Helper()
		for id := int32(1); id <= node.Nodes; id++ {
			var flags []string
			for _, s := range settings {
				s = own[id].Replace(s)
				if list, ok := strings.CutPrefix(s, "listeners="); ok {
					clients, _, _ := strings.Cut(list, ",CONTROLLER:")
					flags = append(flags, "--set", "advertised.listeners="+clients)
				}
				flags = append(flags, "--set", s)
			}
			if err := c.Stop(id); err != nil {
				t.Fatalf("%s: %v", round, err)
			}
			c.Set(id, flags...)
			if err := c.Restart(id); err != nil {
				t.Fatalf("%s, node %d: %v", round, id, err)
			}
			wait.True(t, waitTimeout, "all replicas are in sync", func() bool { return inSync(t, by()) })
		}
	}
	open := []kgo.Opt{kgo.SeedBrokers(c.Kafka()...)}
	w := write(t, open...)
	restart("round 1", func() []kgo.Opt { return open }, blocks[0]...)
	restart("round 2", func() []kgo.Opt { return open }, slices.Concat(blocks[0], blocks[1])...)
	moldau("user", "set", "admin", "--new-password-file", "password")
	acked := w.end(t)

	third := []string{
		"listeners=SECURE://0.0.0.0:9094,CONTROLLER://0.0.0.0:9093", "listener.security.protocol.map=SECURE:SASL_SSL,CONTROLLER:SASL_SSL",
		"inter.broker.listener.name=SECURE", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin;User:node",
	}
	for _, s := range blocks[0] {
		if strings.HasPrefix(s, "ssl.") || strings.HasPrefix(s, "sasl.") {
			third = append(third, s)
		}
	}
	closed := secured(t, over, dir)
	w = write(t, closed...)
	restart("round 3", func() []kgo.Opt { return closed }, third...)
	acked += w.end(t)
	t.Logf("%d records", acked)
}

// secured returns the options for a client that authenticates over TLS.
func secured(t *testing.T, seeds []string, dir string) []kgo.Opt {
	pem, err := os.ReadFile(filepath.Join(dir, "certs", "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	return []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.DialTLSConfig(&tls.Config{RootCAs: roots}), kgo.SASL(scram.Auth{User: "admin", Pass: "secret"}.AsSha512Mechanism())}
}

// inSync reports whether all replicas are in sync.
func inSync(t *testing.T, by []kgo.Opt) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	client, err := kgo.NewClient(by...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	missing, err := node.Whole(ctx, client, "t")
	return err == nil && missing == ""
}
