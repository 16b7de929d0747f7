package security

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// setUp returns the code blocks of an example configuration in docs/how-to/secure-a-cluster.md.
func setUp(t *testing.T, name string) (blocks []string) {
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(root, "docs", "how-to", "secure-a-cluster.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(page), "\n### "+name+"\n")
	text, _, _ = strings.Cut(text, "\n##")
	for i, part := range strings.Split(text, "```") {
		if _, block, ok := strings.Cut(part, "\n"); ok && i%2 == 1 {
			blocks = append(blocks, block)
		}
	}
	return blocks
}

// The documented single-server configuration secures a node as described and produces the
// documented output.
func TestDocumentedSingleServer(t *testing.T) {
	t.Parallel()
	blocks := setUp(t, "One node with SCRAM passwords")
	if len(blocks) != 3 {
		t.Fatalf("the page has %d blocks, want commands, settings and commands", len(blocks))
	}
	dir := t.TempDir()
	clients := ports.Address(t)
	here := strings.NewReplacer("0.0.0.0:9092", clients, "kafka.example.com:9092", clients, "kafka.example.com", "127.0.0.1", "127.0.0.1:9093", "127.0.0.1:0", "=certs/", "="+dir+"/certs/")
	shell := func(script, stdin string) string {
		t.Helper()
		cmd := exec.Command("sh", "-e", "-c", "moldau() { "+node.Binary(t)+` "$@"; }`+"\n"+here.Replace(script))
		cmd.Dir, cmd.Stdin = dir, strings.NewReader(stdin)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return string(out)
	}
	prepare, start, ok := strings.Cut(blocks[0], "moldau start ")
	if !ok {
		t.Fatal("the page starts no node")
	}
	shell(prepare, "")
	if err := os.WriteFile(filepath.Join(dir, "server.properties"), []byte(here.Replace(blocks[1])), 0o600); err != nil {
		t.Fatal(err)
	}
	var flags []string
	for _, word := range strings.Fields(start) {
		if !strings.HasPrefix(word, "--") && strings.Contains(word, ".") { // a file
			word = filepath.Join(dir, word)
		}
		flags = append(flags, word)
	}
	n := node.Start(t, node.Options{Flags: flags, Listens: true})
	if strings.Contains(n.Log(), "open to the network") {
		t.Errorf("the node is open:\n%s", n.Log())
	}
	out := shell("cp certs/ca.pem .\n"+blocks[2], "a password of hers\n")
	_, prints, _ := strings.Cut(blocks[2], "# prints: ")
	if !strings.HasSuffix(strings.TrimSpace(out), strings.TrimSpace(prints)) || prints == "" {
		t.Errorf("got %q, and the page prints %q", out, prints)
	}
}

// pageCluster is a three-node cluster that uses a documented configuration, with local addresses
// and a temporary directory substituted.
type pageCluster struct {
	t       *testing.T
	dir     string
	here    *strings.Replacer
	clients [node.Nodes]string
}

func newPageCluster(t *testing.T) *pageCluster {
	c := &pageCluster{t: t, dir: t.TempDir()}
	pairs := []string{"/etc/kafka/", c.dir + "/certs/", "/var/log/moldau/", c.dir + "/"}
	for i := range node.Nodes {
		for _, port := range []int{9093, 9092} {
			address := ports.Address(t)
			pairs, c.clients[i] = append(pairs, fmt.Sprintf("kafka%d.example.com:%d", i+1, port), address), address
		}
	}
	c.here = strings.NewReplacer(pairs...)
	return c
}

func (c *pageCluster) shell(script string) string {
	c.t.Helper()
	cmd := exec.Command("sh", "-e", "-c", "moldau() { "+node.Binary(c.t)+` "$@"; }`+"\n"+c.here.Replace(script))
	cmd.Dir, cmd.Env = c.dir, append(os.Environ(), "MOLDAU_BROKERS="+c.clients[0])
	out, err := cmd.CombinedOutput()
	if err != nil {
		c.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

func (c *pageCluster) file(name, text string) string {
	path := filepath.Join(c.dir, name)
	if err := os.WriteFile(path, []byte(c.here.Replace(text)), 0o600); err != nil {
		c.t.Fatal(err)
	}
	return path
}

// start starts all nodes from node 1's file, with the first three lines changed as the page
// describes.
func (c *pageCluster) start(settings string) {
	lines := strings.SplitAfterN(settings, "\n", 4)
	var starting sync.WaitGroup
	for i := range node.Nodes {
		id := fmt.Sprint(i + 1)
		own := strings.NewReplacer("id=1", "id="+id, "kafka1", "kafka"+id).Replace(strings.Join(lines[:3], ""))
		rest := strings.NewReplacer("0.0.0.0", "kafka"+id+".example.com", "audit.jsonl", "audit"+id+".jsonl").Replace(lines[3])
		all := []string{"--config", c.file(id+".properties", own+rest)}
		starting.Go(func() { node.Start(c.t, node.Options{Flags: all, Listens: true}) })
	}
	if starting.Wait(); c.t.Failed() {
		c.t.FailNow()
	}
}

// serves checks that a record reaches three replicas, as the administrator that the variables
// configure.
func (c *pageCluster) serves(variables string) {
	c.t.Helper()
	login := "export " + variables + "\n"
	wait.True(c.t, waitTimeout, "three brokers are in service", func() bool { return strings.Contains(c.shell(login+"moldau cluster status"), "3 of 3 brokers") })
	if out := c.shell(login + "moldau topic create t -r 3; echo tea | moldau produce t"); !strings.Contains(out, "produced 1 record") {
		c.t.Error(out)
	}
}

// The stores in this test contain PEM regardless of their names. TestJavaClients covers real PKCS12
// stores.
func TestDocumentedMutualTLS(t *testing.T) {
	t.Parallel()
	blocks, c := setUp(t, "Three nodes with mutual TLS"), newPageCluster(t)
	c.shell(`moldau cert init; cp certs/ca.pem certs/company-ca.pem
		for name in kafka1 kafka2 kafka3 kafka-admin; do moldau cert issue $name --host 127.0.0.1; mv certs/$name.pem certs/$name.p12; done`)
	c.start(blocks[0])
	c.serves("MOLDAU_COMMAND_CONFIG=" + c.file("client.properties", blocks[1]))
	wait.True(t, waitTimeout, "the audit log names the topic's creator", func() bool {
		return strings.Contains(c.shell("cat audit?.jsonl"), `"principal":"User:kafka-admin","host":"127.0.0.1","request":"CreateTopics"`)
	})
}
