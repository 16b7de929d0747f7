package console

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// The groups that store the progress of jobs consume nothing. The alerts and doctor use the broker's metrics.
func TestJobsHaveNoLag(t *testing.T) {
	t.Parallel()
	flags := node.SetFlags("group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1",
		"transaction.state.log.num.partitions=1")
	n := node.Start(t, node.Options{Flags: flags})
	l := newLedger(t, n.Kafka, node.Service(t, "console", n.Kafka, quickConsole()...))
	l.create("a", "a.dlq")
	l.letters("a.dlq", "a", numbers(0, 3))
	l.post("/topics/a.dlq/redrive", `{}`, `"done":true`)
	offsets := kadm.Offsets{}
	offsets.AddOffset("a.dlq", 0, 0, -1)
	l.must(l.admin.CommitAllOffsets(t.Context(), "reader", offsets))

	metrics := func() string {
		response, err := http.Get("http://" + n.HTTP + "/metrics")
		l.must(err)
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		l.must(err)
		return string(text)
	}
	views := map[string]func() string{"metrics": metrics, "flow": func() string { return l.get("/topics/a.dlq/flow") }}
	for name, view := range views {
		var text string
		wait.True(t, waitTimeout, name+" has the consumer", func() bool {
			text = view()
			return strings.Contains(text, `reader"`)
		})
		if strings.Contains(text, "a.dlq.moldau-") {
			t.Errorf("%s has a job as a consumer", name)
		}
	}
	var groups string
	wait.True(t, waitTimeout, "the consumer's lag is known", func() bool {
		groups = l.get("/groups?internal=1")
		return !strings.Contains(groups, `"lag":-1`) && strings.Contains(groups, `"lag":3`)
	})
	if !strings.Contains(groups, "a.dlq.moldau-") || strings.Count(groups, `"lag":3`) != 1 {
		t.Errorf("want a lag only for the consumer: %s", groups)
	}
}
