package upgrade

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

var counterSource = filepath.Join(testdata, "counter", "main.go")

// writeCounter stores the state of a Streams application: a count, and a window that is still open.
func (s *system) writeCounter(binary string) {
	stop := s.startCounter(binary)
	s.click("ada", "/", 9, 10)
	s.click("ada", "/tea", 10, 10)
	s.click("ada", "/", 10, 20)
	s.readUntil("totals", prefix("/=2"))
	s.readUntil("hourly", prefix("ada@09:00=1"))
	stop()
}

func (s *system) checkCounter() {
	stop := s.startCounter(node.Build(s.t, testdata, counterSource))
	s.click("ada", "/", 10, 30)
	s.click("ada", "/end", 11, 10)
	totals := s.readUntil("totals", prefix("/end="))
	if !slices.Contains(totals, "/=3") {
		s.t.Errorf("totals are %q, want /=3", totals)
	}
	hourly := s.readUntil("hourly", prefix("ada@10:00="))
	want := []string{"ada@09:00=1", "ada@10:00=3"}
	if !slices.Equal(hourly, want) {
		s.t.Errorf("hourly counts are %q, want %q", hourly, want)
	}
	out := stop()
	for _, store := range []string{"totals", "hourly"} {
		if !strings.Contains(out, "opened "+store+", has state: true") {
			s.t.Errorf("the store %s on disk was not used:\n%s", store, out)
		}
	}
}

// click produces an input record for the Streams application, at a time of day on a fixed date.
func (s *system) click(user, page string, hour, minute int) {
	s.t.Helper()
	at := time.Date(2026, 1, 1, hour, minute, 0, 0, time.UTC)
	record := &kgo.Record{Topic: "clicks", Key: []byte(user), Value: []byte(page), Timestamp: at}
	must(s.t, s.client().ProduceSync(s.ctx, record).FirstErr())
}

// startCounter starts the Streams application. The returned function stops it and returns its output.
func (s *system) startCounter(binary string) (stop func() string) {
	s.t.Helper()
	cmd := exec.CommandContext(s.ctx, binary, s.node.Kafka, "state")
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, os.Stderr
	must(s.t, cmd.Start())
	return func() string {
		s.t.Helper()
		must(s.t, cmd.Process.Signal(syscall.SIGTERM))
		must(s.t, cmd.Wait())
		return out.String()
	}
}
