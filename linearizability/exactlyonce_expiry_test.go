package linearizability

import (
	"testing"

	"github.com/moldau/moldau/linearizability/history"
)

func TestOnlyAnExpiryDuringAProducersLifeExcusesItsError(t *testing.T) {
	inits := []*history.Op{{Client: "c1", Invoke: 10, Return: 11, Outcome: history.OutcomeOK, Producer: &history.Producer{TransactionalID: "x"}}}
	rejected := &history.Op{Client: "c1", Invoke: 30, Return: 31}
	for _, c := range []struct {
		name string
		id   string
		at   int64
		want bool
	}{
		{"while the producer is idle", "x", 20, true},
		{"before the producer started", "x", 5, false},
		{"after the error", "x", 40, false},
		{"of another ID", "y", 20, false},
	} {
		x := exactlyOnce{run: &run{index: &index{events: []*history.Event{{Kind: history.EventIDExpired, Name: c.id, At: c.at}}}}}
		if got := x.forgotten(rejected, inits); got != c.want {
			t.Errorf("an expiry %s: excused is %t, want %t", c.name, got, c.want)
		}
	}
}
