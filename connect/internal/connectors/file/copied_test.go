package file_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

// TestCopyTruncate follows logrotate's copytruncate with a pattern that also matches the copies. The steps are those
// of TestChangedFiles.
func TestCopyTruncate(t *testing.T) {
	for name, steps := range map[string][]string{
		"between two scans": {
			"a.log.1<1\n", "a.log<", "=", "a.log+2\n", "=2",
			"a.log.1>a.log.2", "a.log.1<2\n3\n", "a.log<4\n", "=3 4",
		},
		"slowly": {
			"a.log+2\n", "a.log.1<", "=2", "a.log.1+1\n", "=", "a.log.1+2\n", "=", "a.log<3\n", "=3",
			"a.log.1>a.log.2", "a.log.1<3\n", "=", "a.log<4\n", "=4",
		},
		"without a number":                     {"a.old<1\n2\n", "a.log<3\n", "=2 3"},
		"slowly without a number":              {"archive<", "=", "archive+1\n", "=", "a.log<2\n", "=2"},
		"with the number before the extension": {"a-1.log<1\n2\n", "a.log<3\n", "=2 3"},
		"another log with the same start":      {"a-1.log<1\n2\n", "=1 2"},
	} {
		for _, down := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, down %t", name, down), func(t *testing.T) {
				dir := t.TempDir()
				change(t, dir, "a.log<1\n", 0)
				b := bench(t, dir+"/a*")
				s := b.Open()
				defer func() { s.Close() }()
				drain(s)
				for i, step := range steps {
					want, reads := strings.CutPrefix(step, "=")
					if !reads {
						change(t, dir, step, 0)
						continue
					}
					if down {
						s.Close()
						s = b.Open()
					}
					got := strings.ReplaceAll(drain(s), `"`, "")
					if got != want {
						t.Fatalf("step %d: got %q, want %q", i, got, want)
					}
				}
			})
		}
	}
}

// A copy is a file of its own if its log is never truncated.
func TestOldCopyIsRead(t *testing.T) {
	dir := t.TempDir()
	change(t, dir, "a.log<1\n", 3)
	b := bench(t, dir+"/a*")
	once(b)
	change(t, dir, "a.log.1<1\n", 2)
	got := once(b)
	if got != `"1"` {
		t.Errorf("got %s", got)
	}
}

// A second log that receives the same lines always looks like a copy that is being written.
func TestLogWithSameLinesIsRead(t *testing.T) {
	dir := t.TempDir()
	change(t, dir, "all.log<1\n", 0)
	b := bench(t, dir)
	var elapsed time.Duration
	open := b.Connector.OpenSource
	b.Connector.OpenSource = func(ctx context.Context, task *sdk.Task) (sdk.SourceTask, error) {
		task.Now = func() time.Time { return time.Now().Add(elapsed) }
		return open(ctx, task)
	}
	s := b.Open()
	defer s.Close()
	drain(s)
	change(t, dir, "web.log<1\n", 0)
	got := drain(s)
	elapsed = 6 * time.Second
	got += drain(s)
	if got != `"1"` {
		t.Errorf("got %s", got)
	}
}
