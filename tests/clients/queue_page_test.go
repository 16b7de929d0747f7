package clients

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/confluent"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// pageFile saves a named code block of the page on queues, and returns its path.
func pageFile(t *testing.T, name string) string {
	page, err := os.ReadFile("../../docs/how-to/use-a-topic-as-a-queue.md")
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile("(?ms)^```\\w+ " + regexp.QuoteMeta(name) + "\n(.*?)^```$").FindSubmatch(page)
	if block == nil {
		t.Fatalf("the page has no block %s", name)
	}
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, block[1], 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Two copies of each worker on the page keep the order of a key. A job that always fails becomes a dead
// letter, and its key continues.
func TestWorkersOfTheQueuePage(t *testing.T) {
	peer.Heavy(t)
	for name, command := range map[string]func(t *testing.T, file, brokers string) *exec.Cmd{
		"Worker.java": func(t *testing.T, file, brokers string) *exec.Cmd {
			return kafkajvm.Clients(t).Command(file, brokers)
		},
		"worker.py": func(t *testing.T, file, brokers string) *exec.Cmd {
			return exec.Command(confluent.Python(t), file, brokers)
		},
		"worker.go": func(t *testing.T, file, brokers string) *exec.Cmd {
			binary := strings.TrimSuffix(file, ".go")
			if out, err := exec.Command("go", "build", "-o", binary, file).CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			return exec.Command(binary, brokers)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, file := newCrew(t), pageFile(t, name)
			mustMoldau(t, c.node, "config", "alter", "group", "workers", "--config", "moldau.share.order=key")
			var jobs []*kgo.Record
			for _, job := range strings.Fields("alice:1 alice:x bob:1 alice:2 bob:2 alice:3 bob:3") {
				key, value, _ := strings.Cut(job, ":")
				jobs = append(jobs, kgo.KeyStringRecord(key, value))
			}
			c.produce(jobs...)
			c.start(command(t, file, c.node.Kafka), command(t, file, c.node.Kafka))
			c.awaitGroup(" lag 0 ")
			lines := c.await(6)
			slices.SortStableFunc(lines, func(a, b string) int { return strings.Compare(a[:1], b[:1]) })
			want := "alice paid 1, alice paid 2, alice paid 3, bob paid 1, bob paid 2, bob paid 3"
			if got := strings.Join(lines, ", "); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
			letter := mustMoldau(t, c.node, "consume", "jobs-share-dlq", "--exit-at-end", "--output", "%h\n")
			if !strings.Contains(letter, "offset=1,") || strings.Count(letter, "delivery.count=5") != 1 {
				t.Errorf("dead letters: %s", letter)
			}
		})
	}
}
