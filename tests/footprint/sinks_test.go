package footprint

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/node"
)

// TestFiguresSinks measures the CPU time of `moldau connect run` with the sinks that use a vendor's driver.
// It has no target. To compare two builds, set MOLDAU_BINARY.
func TestFiguresSinks(t *testing.T) {
	measuring(t)
	const rows = 200_000
	n := node.Start(t, node.Options{})
	var lines strings.Builder
	for id := range rows {
		fmt.Fprintf(&lines, `{"_id": %d, "customer": "customer %d", "price": %d.25, "note": "%s"}`+"\n", id, id%1000, id, strings.Repeat("x", 60))
	}
	run := func(t *testing.T, input string, arguments ...string) (output string, cpuSeconds float64) {
		cmd := exec.CommandContext(t.Context(), node.Binary(t), append(arguments, "-b", n.Kafka)...)
		cmd.Stdin = strings.NewReader(input)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return string(out), (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	}
	run(t, "", "topic", "create", "orders")
	run(t, lines.String(), "produce", "orders")
	measure := func(t *testing.T, class, properties string) {
		file := filepath.Join(t.TempDir(), "sink.properties")
		config := fmt.Sprintf("name=%s\nconnector.class=%[1]s\ntopics=orders\nvalue.converter=json\nvalue.converter.schemas.enable=false\n%s\n", class, properties)
		err := os.WriteFile(file, []byte(config), 0o600)
		if err != nil {
			t.Fatal(err)
		}
		out, seconds := run(t, "", "connect", "run", file, "--until-idle", "2s")
		if !strings.Contains(out, fmt.Sprintf("%s: %d records", class, rows)) {
			t.Fatalf("the connector did not write %d records:\n%s", rows, out)
		}
		t.Logf("%.0f rows per CPU second", rows/seconds)
	}
	t.Run("mongodb", func(t *testing.T) {
		measure(t, "mongodb-sink", fmt.Sprintf("connection.uri=mongodb://127.0.0.1:%d\ndatabase=shop\ncollection=orders", sdktest.MongoDB(t).Port))
	})
	t.Run("redis", func(t *testing.T) {
		measure(t, "redis-sink", fmt.Sprintf("redis.uri=redis://127.0.0.1:%d\nredis.type=STREAM", sdktest.Redis(t).Port))
	})
}
