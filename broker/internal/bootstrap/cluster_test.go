package bootstrap

import (
	"errors"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
)

// Responses from a minority identify a cluster only if no voter disagrees. A voter that does not
// respond does not disagree.
func TestOnlyCluster(t *testing.T) {
	in := func(cluster string) queryResult { return queryResult{response: raftmeta.Answer{ClusterID: cluster}} }
	silent := queryResult{err: errors.New("connection refused")}
	for name, c := range map[string]struct {
		results []queryResult
		want    string
	}{
		"one":                 {[]queryResult{silent, in("a"), silent, silent}, "a"},
		"two":                 {[]queryResult{in("a"), silent, in("a"), silent}, "a"},
		"nobody":              {[]queryResult{silent, silent, silent, silent}, ""},
		"two clusters":        {[]queryResult{in("a"), in("b"), silent, silent}, ""},
		"an empty voter":      {[]queryResult{in("a"), in(""), silent, silent}, ""},
		"one of other voters": {[]queryResult{{err: raftmeta.ErrOtherVoters}, in("a"), silent, silent}, ""},
		"all empty":           {[]queryResult{in(""), in(""), in(""), in("")}, ""},
	} {
		if got := tallyVoters(c.results, 5); got.only != c.want || got.cluster != "" {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// A node reaches itself under a name that it does not recognize as its own. There is no error while
// any controller may be in a cluster.
func TestNoneToJoin(t *testing.T) {
	self, other := raftmeta.Peer{Node: 1}, raftmeta.Peer{Node: 2}
	at := func(p raftmeta.Peer, address string) queryResult {
		return queryResult{address: address, response: raftmeta.Answer{Self: p}}
	}
	for name, c := range map[string]struct {
		results []queryResult
		want    string
	}{
		"itself":        {[]queryResult{at(self, "a:1")}, "voters=1@a:1 instead"},
		"both":          {[]queryResult{at(self, "a:1"), at(other, "b:1")}, "voters=1@a:1,2@b:1 instead, on each node"},
		"one is silent": {[]queryResult{at(self, "a:1"), {err: errors.New("connection refused")}}, ""},
		"one makes one": {[]queryResult{at(self, "a:1"), {err: raftmeta.ErrNotReady}}, ""},
	} {
		err := noneToJoin(c.results, self, "")
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
