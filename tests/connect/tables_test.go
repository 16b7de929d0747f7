package connect

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/icebergpy"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestQueryTopicAsTable runs the commands and the queries of docs/how-to/query-a-topic-as-an-iceberg-table.md.
func TestQueryTopicAsTable(t *testing.T) {
	peer.Heavy(t)
	python := icebergpy.Find(t)
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(root, "docs", "how-to", "query-a-topic-as-an-iceberg-table.md"))
	if err != nil {
		t.Fatal(err)
	}
	brokers := node.Start(t, node.Options{Flags: flags}).Kafka
	worker := node.Service(t, "connect", brokers, "moldau.tables.warehouse="+filepath.Join(t.TempDir(), "tables"))
	block := func(language string) string {
		text := regexp.MustCompile("(?s)\n```" + language + "\n(.*?)```").FindStringSubmatch(string(page))[1]
		return strings.ReplaceAll(text, "http://127.0.0.1:8083", worker)
	}
	shell := exec.CommandContext(t.Context(), "timeout", fmt.Sprint(waitTimeout.Seconds()), "bash", "-e", "-c",
		`moldau() { "$BINARY" "$@"; }`+"\n"+block("sh"))
	shell.Dir = t.TempDir()
	shell.Env = append(os.Environ(), "BINARY="+node.Binary(t), "MOLDAU_BROKERS="+brokers, "MOLDAU_CONNECT="+worker)
	if out, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if got := python.DuckDB(block("sql")); got != "[('coffee', 1), ('tea', 2)]" {
		t.Errorf("DuckDB returns %s", got)
	}
	if got := python.Run(block("python")); got != "[{'id': 1, 'item': 'tea'}, {'id': 3, 'item': 'tea'}]" {
		t.Errorf("Python prints %s", got)
	}
}
