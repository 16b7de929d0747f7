package validation

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/confluent"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

func (s *site) run(cmd *exec.Cmd) string {
	s.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		s.Fatalf("%v\n%s%s", err, out, &stderr)
	}
	return string(out)
}

func TestPythonSerializers(t *testing.T) {
	peer.Heavy(t)
	python, dir := confluent.Registry(t), t.TempDir()
	s := newSite(t).withRegistry()
	s.run(exec.Command(python, "-m", "grpc_tools.protoc", "-I../registry/testdata", "--python_out="+dir, "item.proto", "order.proto"))
	t.Log(s.run(exec.Command(python, "testdata/serializers.py", s.node.Kafka, s.registry.URL, dir)))
}

// unreliableRegistry knows only the ID 1. Some lookups of other IDs fail, so producers also get retriable errors.
func unreliableRegistry(t *testing.T) (url string) {
	var lookups atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/schemas/ids/1/subjects":
			fmt.Fprint(w, `["t-value"]`)
		case r.URL.Path == "/schemas/ids/1":
			fmt.Fprint(w, `{"schema":"\"bytes\""}`)
		case lookups.Add(1)%5 == 0:
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			http.Error(w, `{"error_code":40403,"message":"Schema not found"}`, http.StatusNotFound)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// Each program sends pipelined batches with every codec, as a plain, an idempotent and a transactional
// producer. It prints the records that were acknowledged or committed, and the log must hold exactly those.
func TestProducersContinueAfterARejection(t *testing.T) {
	peer.Heavy(t)
	for name, command := range map[string]func(t *testing.T, brokers string) *exec.Cmd{
		"java": func(t *testing.T, brokers string) *exec.Cmd {
			return kafkajvm.Tools(t).Command("testdata/Rejections.java", brokers)
		},
		"librdkafka": func(t *testing.T, brokers string) *exec.Cmd {
			return exec.Command(confluent.Registry(t), "testdata/rejections.py", brokers)
		},
	} {
		t.Run(name, func(t *testing.T) {
			const id = "\x00\x00\x00\x00\x01"
			s := newSite(t, "confluent.schema.registry.url="+unreliableRegistry(t))
			s.cli("topic create t" + validated)
			s.expect("NONE@0", s.plain("t", id+"start"))
			// The output also has Java's log.
			written := regexp.MustCompile(`(?m)^[\w-]+\n`).FindAllString(s.run(command(t, s.node.Kafka)), -1)
			want := "start\n" + strings.Join(written, "")
			if n := strings.Count(want, "last"); n != 15 {
				t.Errorf("%d of 15 producers have continued", n)
			}
			wait.Equal(t, timeout, want, func() string { // the last commit marker may be in flight
				return strings.NewReplacer(id, "", " ", "").Replace(s.cli("consume t -e --read-committed --schema=false"))
			})
			t.Logf("the log has exactly the %d acknowledged records", len(written))
		})
	}
}
