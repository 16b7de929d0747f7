package console

import (
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

// TestResetSelectsPartitions resets a group that has committed in only one of three partitions.
func TestResetSelectsPartitions(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopic(t.Context(), 3, 1, nil, "jobs"); err != nil {
		t.Fatal(err)
	}
	commit := kadm.Offsets{}
	commit.AddOffset("jobs", 1, 0, -1)
	if err := admin.CommitAllOffsets(t.Context(), "g", commit); err != nil {
		t.Fatal(err)
	}
	console := node.Service(t, "console", n.Kafka, "schema.registry.url=", "connect.url=", "moldau.console.refresh.ms=50")
	for _, c := range []struct {
		body   string
		status int
		want   string
		total  int // partitions with a committed offset afterwards
	}{
		{`{"to":"by","offset":1}`, http.StatusOK, `"omitted":2`, 1},
		{`{"to":"by","partitions":[0]}`, http.StatusBadRequest, "no committed offset to shift", 1},
		{`{"to":"start","partitions":[0,3]}`, http.StatusBadRequest, "partition 3 does not exist in jobs", 1},
		{`{"to":"start","topic":"missing"}`, http.StatusNotFound, "missing", 1},
		{`{"to":"start","topic":"jobs","partitions":[2]}`, http.StatusOK, `"moves":[{"topic":"jobs","partition":2,"from":-1,"to":0}]`, 2},
		{`{"to":"end"}`, http.StatusOK, `{"topic":"jobs","partition":0,"from":-1,"to":0}`, 3},
	} {
		if status, got := call(t, console, "POST", "/group/offsets?name=g", c.body); status != c.status || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %d %s, want %d %s", c.body, status, got, c.status, c.want)
		}
		if committed, err := admin.FetchOffsets(t.Context(), "g"); err != nil || len(committed["jobs"]) != c.total {
			t.Errorf("%s: the group has the offsets %v, want %d (%v)", c.body, committed, c.total, err)
		}
	}
}
