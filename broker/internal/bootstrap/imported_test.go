package bootstrap

import (
	"errors"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
)

// Only the voter with the newest copy of Kafka's metadata bootstraps an imported cluster.
func TestTallyImported(t *testing.T) {
	voter := func(id int32, epoch int32, end int64) queryResult {
		return queryResult{response: raftmeta.Answer{Self: raftmeta.Peer{Node: id}, Imported: raftmeta.ImportedLog{ClusterID: "c", Epoch: epoch, End: end}}}
	}
	member := func(cluster string) queryResult { return queryResult{response: raftmeta.Answer{ClusterID: cluster}} }
	down, empty := queryResult{err: errors.New("connection refused")}, queryResult{response: raftmeta.Answer{Self: raftmeta.Peer{Node: 1}}}
	for _, c := range []struct {
		name   string
		others []queryResult
		voters int
		waits  string
	}{
		{"only voter", nil, 1, ""},
		{"a longer log of an older epoch, and a tie", []queryResult{voter(1, 4, 200), voter(3, 5, 100)}, 3, ""},
		{"a tie with a lower ID", []queryResult{voter(1, 5, 100), voter(3, 5, 100)}, 0, "node 1"},
		{"a longer log", []queryResult{voter(1, 5, 99), voter(3, 5, 101)}, 0, "node 3"},
		{"a voter is down", []queryResult{voter(1, 1, 1), down}, 0, "connection refused"},
		{"one disk is lost", []queryResult{empty, voter(3, 1, 1)}, 3, ""},
		{"two disks are lost", []queryResult{empty, empty}, 0, "only 1 of 3"},
		{"the cluster exists", []queryResult{down, member("c")}, 0, ""},
		{"another cluster", []queryResult{voter(1, 1, 1), member("d")}, 0, "cluster d"},
	} {
		voters, waits := tallyImported(voter(2, 5, 100).response, c.others)
		if len(voters) != c.voters || !strings.Contains(waits, c.waits) || (waits == "") != (c.waits == "") {
			t.Errorf("%s: voters %v, waits for %q", c.name, voters, waits)
		}
	}
	if tally := tallyVoters([]queryResult{voter(2, 5, 100), voter(3, 5, 100)}, 3); tally.empty != nil {
		t.Error("a voter without a disk would bootstrap an empty cluster")
	}
}
