package s3peer

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// tierTimeout only ends a test that hangs.
const tierTimeout = 5 * time.Minute

func withStore(url string, env ...string) node.Options {
	return node.Options{Env: append(Env(), env...), Flags: []string{"--set", "moldau.store.url=" + url, "--set", "log.retention.check.interval.ms=100"}}
}

// TestTieredTopic follows a node through its first start, an outage and wrong configurations.
func TestTieredTopic(t *testing.T) {
	peer.Heavy(t)
	for name, start := range Servers {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), tierTimeout)
			defer cancel()
			b := start(t)
			n := node.Start(t, withStore(b.URL("a")))
			await := func(input, line, want string) {
				t.Helper()
				runUntil(ctx, t, input, line+" --brokers "+n.Kafka, want)
			}
			await("", "topic create t -c remote.storage.enable=true -c local.retention.ms=1", "created")
			await("one\ntwo\n", "produce t", "")
			await("", "topic storage t --format json", `"localStartOffset": 2`)
			if err := n.Stop(); err != nil {
				t.Fatal(err)
			}
			wrongStoresStopANode(t, b, n.Data)

			b.Stop()
			again := withStore(b.URL("a"))
			again.Data = n.Data
			n = node.Start(t, again)
			await("three\n", "produce t", "")
			await("", "topic storage t", "unavailable")
			b.Start()
			await("", "topic storage t --format json", `"localStartOffset": 3`)
			await("", "consume t -e", "one\ntwo\nthree\n")
		})
	}
}

// wrongStoresStopANode needs the log directory of a node that has used the prefix "a".
func wrongStoresStopANode(t *testing.T, b Bucket, data string) {
	for _, c := range []struct {
		options    node.Options
		data, want string
	}{
		{withStore(b.URL("a"), "AWS_SECRET_ACCESS_KEY=wrong"), data, "check AWS_SECRET_ACCESS_KEY"},
		{withStore(b.URL("other")), data, "use the URL that the cluster has used so far"},
		{withStore("s3://missing?endpoint=" + b.Endpoint()), data, "create it"},
		{withStore(b.URL("a")), t.TempDir(), "it belongs to the cluster"},
	} {
		c.options.Data = c.data
		if err := node.Refused(t, c.options); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}

// runUntil repeats a moldau command line until its output contains want.
func runUntil(ctx context.Context, t *testing.T, input, line, want string) {
	t.Helper()
	last := ""
	err := wait.Until(ctx, func() error {
		cmd := exec.CommandContext(ctx, node.Binary(t), strings.Fields(line)...)
		cmd.Stdin = strings.NewReader(input)
		out, err := cmd.CombinedOutput()
		if err != nil {
			return wait.Abort(fmt.Errorf("%w: %s", err, out))
		}
		last = string(out)
		return wait.Expect(strings.Contains(last, want), "want %q", want)
	})
	if err != nil {
		t.Fatalf("moldau %s: %v\nprevious output: %s", line, err, last)
	}
}
