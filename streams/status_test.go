package streams

import (
	"testing"

	"github.com/moldau/moldau/streams/internal/engine"
)

// TestUnreadStandby checks that a standby with unknown lag does not count as up to date and serves
// no queries.
func TestUnreadStandby(t *testing.T) {
	b := New("app")
	From(b, "in", String{}, String{}).Group().Count("n")
	topology, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	app, err := NewApp(topology, Config{Brokers: []string{"nowhere:9092"}})
	if err != nil {
		t.Fatal(err)
	}
	app.shape.Store(&shape{plan: app.plan(), counts: map[string]int32{"in": 1}})
	r := app.replicaOf("0_0")
	r.specs, r.stores, r.wanted = r.sub.Stores, map[string]engine.KV{"n": engine.NewMemory()}, true
	for _, role := range []string{"restoring", "standby"} {
		found, err := app.local(Query{Store: "n", Key: "k"})
		if found.covers(1) != (role == "standby") || len(found.rows) != 0 || err != nil {
			t.Errorf("query in the role %s: %+v, %v", role, found, err)
		}
		if s := app.Status(); len(s.Tasks) != 1 || s.Tasks[0].Role != role {
			t.Errorf("got %+v, want role %s", s.Tasks, role)
		}
		r.known.Store(true)
	}
}
