package connect

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// pipeline returns the shell blocks of docs/how-to/build-a-pipeline.md and their expected output.
func pipeline(t *testing.T) (script string, prints []string) {
	t.Helper()
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(root, "docs", "how-to", "build-a-pipeline.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?s)\n```sh\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		script += block[1]
	}
	for _, said := range regexp.MustCompile(`# prints: (.*)`).FindAllStringSubmatch(script, -1) {
		prints = append(prints, said[1])
	}
	if script == "" || len(prints) == 0 {
		t.Fatal("the page has no pipeline to paste")
	}
	return script, prints
}

// TestPipeline runs the documented pipeline in a shell. It passes the server addresses in the
// variables that the page uses.
func TestPipeline(t *testing.T) {
	peer.Heavy(t)
	peer.Program(t, "psql")
	script, prints := pipeline(t)
	search, bucket, database := sdktest.OpenSearch(t), sdktest.MinIO(t), sdktest.Postgres(t)
	program := t.TempDir()
	if err := os.Symlink(node.Binary(t), filepath.Join(program, "moldau")); err != nil {
		t.Fatal(err)
	}
	shell := exec.CommandContext(t.Context(), "bash", "-e", "-c", script)
	shell.Dir = t.TempDir()
	shell.Env = append(os.Environ(), "PATH="+program+string(filepath.ListSeparator)+os.Getenv("PATH"), "MOLDAU_BROKERS="+node.Start(t, node.Options{}).Kafka,
		"PGHOST=127.0.0.1", fmt.Sprint("PGPORT=", database.Port), fmt.Sprint("OPENSEARCH=http://127.0.0.1:", search.Port), fmt.Sprint("S3=http://127.0.0.1:", bucket.Port))
	var out, errs bytes.Buffer
	shell.Stdout, shell.Stderr = &out, &errs
	began := time.Now()
	if err := shell.Run(); err != nil {
		t.Fatalf("%v\n%s%s", err, &out, &errs)
	}
	t.Logf("after %s:\n%s", time.Since(began).Round(time.Second), &out)
	rest := out.String()
	for _, line := range prints {
		_, after, found := strings.Cut("\n"+rest, "\n"+line+"\n")
		if !found {
			t.Fatalf("the page expects the output %s, got\n%s%s", line, &out, &errs)
		}
		rest = after
	}
}
