package linearizability_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/linearizability"
)

// A group receives two old records per second, and stops before it has completed the last two.
func TestOnlyABusyShareGroupMayKeepABacklog(t *testing.T) {
	for _, pauses := range []bool{false, true} {
		var b strings.Builder
		for i := range 20 {
			at := 10_500 + 1000*i
			if pauses && i == 10 {
				at -= 900
			}
			records := fmt.Sprintf("got=%d:a%d,%d:b%d", 2*i, i, 2*i+1, i)
			fmt.Fprintf(&b, "produce p %d-%d v=a%d,b%d base=%d\n", 2*i+1, 2*i+2, i, i, 2*i)
			fmt.Fprintf(&b, "share-fetch c1 %d-%d %s\n", at, at+1, records)
			if i < 19 {
				fmt.Fprintf(&b, "share-ack c1 %d-%d %s fetch=%d ack=1\n", at+2, at+3, records, 3*i+2)
			}
		}
		b.WriteString("event healed at=100\nevent clients-end at=30000\n")
		report := linearizability.Check(parseScript(t, b.String()), linearizability.Options{Only: []string{"shares"}})
		if lost := slices.Contains(anomalies(report), "share-lost"); lost != pauses {
			t.Errorf("with a pause %v: %s", pauses, report.String())
		}
	}
}

// A broker that loses the group's state again and again delivers the same records as if they were new.
func TestRepeatedFirstDeliveriesAreNoProgress(t *testing.T) {
	var b strings.Builder
	b.WriteString("produce p 1-2 v=a,b,c base=0\n")
	for at := 10_500; at < 30_000; at += 1000 {
		fmt.Fprintf(&b, "share-fetch c1 %d-%d got=0:a,1:b\n", at, at+1)
	}
	b.WriteString("event healed at=100\nevent clients-end at=30000\n")
	report := linearizability.Check(parseScript(t, b.String()), linearizability.Options{Only: []string{"shares"}})
	if !slices.Contains(anomalies(report), "share-lost") {
		t.Error(report.String())
	}
}
