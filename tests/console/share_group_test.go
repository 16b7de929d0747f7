package console

import (
	"context"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// The console shows a share group, and resets and deletes its offsets. The consume command explains
// why it cannot join a group of another type.
func TestShareGroupInTools(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{Flags: []string{"--set", "share.coordinator.state.topic.num.partitions=1", "--set", "offsets.topic.num.partitions=1"}})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	moldau := func(input, line, want string) {
		t.Helper()
		cmd := exec.CommandContext(ctx, node.Binary(t), append(strings.Fields(line), "-b", n.Kafka, "--timeout", "1m")...)
		cmd.Stdin = strings.NewReader(input)
		if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), want) {
			t.Errorf("%s: got %s (%v), want %q", line, out, err, want)
		}
	}
	moldau("", "topic create jobs --partitions 1", "created")
	moldau("a\nb\nc\nd\ne\n", "produce jobs", "produced 5")
	moldau("", "consume jobs --share --group workers -n 2", "a\nb\n")
	moldau("", "consume jobs --group readers --group-protocol consumer -n 2", "a\nb\n")
	for _, flags := range []string{"--share --group readers", "--group workers", "--group workers --group-protocol consumer"} {
		moldau("", "consume jobs -n 1 "+flags, "a group of another type")
	}
	moldau("", "consume jobs -n 1 --share --group other --group-protocol consumer", "--group-protocol cannot be used with --share")

	console := node.Service(t, "console", n.Kafka, "schema.registry.url=", "connect.url=", "moldau.console.refresh.ms=50")
	await := func(want string) {
		t.Helper()
		err := wait.Until(ctx, func() error {
			_, got := call(t, console, "GET", "/group?name=workers", "")
			return wait.Expect(strings.Contains(got, want), "got %s, want %s", got, want)
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	change := func(method, path, body string) {
		t.Helper()
		if status, got := call(t, console, method, path, body); status != http.StatusOK {
			t.Fatalf("%s %s: %d %s", method, path, status, got)
		}
	}
	await(`"type":"share"`)
	await(`"members":[]`)
	moldau("", "consume jobs --share --group workers -n 1 --ack reject", "c\n")
	for path, want := range map[string]string{
		"/queue?name=workers": `"deadLetters":{"jobs-share-dlq":1}`, "/flow": `"to":"topic:jobs-share-dlq"`,
	} {
		wait.For(t, time.Minute, func() error {
			_, got := call(t, console, "GET", path, "")
			return wait.Expect(strings.Contains(got, want), "got %s, want %s", got, want)
		})
	}
	change("POST", "/group/offsets?name=workers", `{"to":"offset","offset":4}`)
	await(`"committed":4,"end":5,"lag":1`)
	change("DELETE", "/group/offsets?name=workers&topic=jobs", "")
	await(`"offsets":[]`)
	change("DELETE", "/group?name=workers", "")
	await("does not exist")
}
