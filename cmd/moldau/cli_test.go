package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kfake"
	"go.uber.org/goleak"

	"github.com/moldau/moldau/cmd/internal/cli/clitest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// invoke runs a command line and returns its output and exit status as text.
func invoke(env map[string]string, stdin string, args ...string) string {
	return clitest.Run(rootCommand, env, stdin, args...)
}

// scrubs replace the parts of the output that vary between runs.
var scrubs = []struct {
	pattern *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(`127\.0\.0\.1:\d+`), "ADDR"},
	{regexp.MustCompile(`"port": \d+`), `"port": PORT`},
	{regexp.MustCompile(`\b1[789]\d{11}\b`), "MILLIS"},
	{regexp.MustCompile(`20\d\d-\d\d-\d\dT[0-9:.]+Z`), "DATE"},
	{regexp.MustCompile(`(id |"topicId": ")[A-Za-z0-9_-]{22}`), "${1}ID"},
	{regexp.MustCompile(`moldau-[0-9a-zA-Z_-]{8,}`), "MEMBER"},
}

func scrub(s string) string {
	for _, r := range scrubs {
		s = r.pattern.ReplaceAllString(s, r.with)
	}
	return s
}

// split splits a command line at spaces, and supports single quotes.
func split(line string) []string {
	var out []string
	for i, part := range strings.Split(line, "'") {
		if i%2 == 1 {
			out = append(out, part)
			continue
		}
		out = append(out, strings.Fields(part)...)
	}
	return out
}

// In each case in testdata/cli, the first line is the command line and the remaining lines are its
// standard input. Each file uses a new cluster.
func TestCommandLine(t *testing.T) {
	datadriven.Walk(t, "testdata/cli", func(t *testing.T, path string) {
		cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ClusterID("kfake-cluster"),
			kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
		if err != nil {
			t.Fatal(err)
		}
		defer cluster.Close()
		env := map[string]string{"MOLDAU_BROKERS": strings.Join(cluster.ListenAddrs(), ",")}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			line, stdin, _ := strings.Cut(d.Input, "\n")
			if stdin != "" {
				stdin += "\n"
			}
			return scrub(invoke(env, stdin, split(line)...))
		})
	})
}

// fakeCluster starts a fake broker for the duration of the test. It has a topic t with the given
// number of partitions.
func fakeCluster(t *testing.T, partitions int32) *kfake.Cluster {
	t.Helper()
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(partitions, "t"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(fake.Close)
	return fake
}
