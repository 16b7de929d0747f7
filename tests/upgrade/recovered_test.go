package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

// recoveredKind is a node after a recovery of its quorum, which has started a history with a random ID.
var recoveredKind = kind{
	suffix:  "-recovered",
	prepare: recoverQuorum,
	start: func(t *testing.T, at place) *system { // the lost brokers are still registered
		return startNode(t, at.binary, at.dir, nil,
			"default.replication.factor=1", "offsets.topic.replication.factor=1")
	},
	parts: []part{{since: v05, write: (*system).writeHistory, advance: (*system).advanceHistory}},
}

const (
	historyFile = "data/moldau.history"
	// historyCopy is the history file as the release has written it.
	historyCopy = "history.txt"
)

// recoverQuorum keeps one of three nodes.
func recoverQuorum(t *testing.T, at place) {
	cluster := node.StartReleased(t, at.binary, node.SetFlags(nodeProperties...)...)
	s := &system{t: t, ctx: t.Context(), binary: at.binary, node: cluster.Node(1), cluster: cluster}
	s.run("", "topic create orders -r 3 -c min.insync.replicas=1")
	s.run("before\n", "produce orders")
	s.kill()
	const recovery = "cluster quorum recover --execute --lost-brokers 2,3 --node-id 1 --data %s --listen %s " +
		"--controller-listen %s --voters 1@%[3]s"
	s.expect(fmt.Sprintf(recovery, s.node.Data, s.node.Kafka, s.node.Controller), "the only voter")
	must(t, os.Rename(s.node.Data, filepath.Join(at.dir, "data")))
}

func (s *system) writeHistory() {
	history, err := os.ReadFile(historyFile)
	must(s.t, err)
	must(s.t, os.WriteFile(historyCopy, history, 0o644))
	s.advanceHistory(0)
}

func (s *system) advanceHistory(round int) {
	orders := []string{"before"}
	for i := range round + 1 {
		orders = append(orders, fmt.Sprint("order-", i))
	}
	s.run(orders[round+1]+"\n", "produce orders")
	s.expectExactly("consume orders -e", strings.Join(orders, " "))
	s.expect("config describe broker", "moldau.retention.paused true")

	want, err := os.ReadFile(filepath.Join(s.dir, historyCopy))
	must(s.t, err)
	got, err := os.ReadFile(filepath.Join(s.dir, historyFile))
	must(s.t, err)
	if string(got) != string(want) {
		s.t.Errorf("the history is %q, want %q", got, want)
	}
}
