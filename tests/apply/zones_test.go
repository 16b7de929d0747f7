package apply

import (
	"regexp"
	"testing"
)

// TestZoneProperties sets and removes the properties that reduce the traffic between racks.
func TestZoneProperties(t *testing.T) {
	t.Parallel()
	s := newShell(t, startNode(t, "broker.rack=a", "moldau.store.url=file://"+t.TempDir()))
	wantStore := func(topic string, want bool) {
		t.Helper()
		configs := s.ok("config describe topic " + topic + " --all")
		if regexp.MustCompile(`moldau\.replication\.path\W+store`).MatchString(configs) != want {
			t.Fatalf("the store path must be %v in:\n%s", want, configs)
		}
	}
	plain := doc("Topic", "t", "partitions: 1")
	s.converge(s.file(doc("Topic", "t", "config: {moldau.replication.path: store, moldau.leader.racks: [a]}")))
	s.ok("get topic t -o yaml", "moldau.leader.racks: a", "moldau.replication.path: store")
	wantStore("t", true)
	s.run(1, "", "apply "+s.file(doc("Topic", "t", "config: {moldau.leader.racks: b}")), "no broker has that broker.rack")
	s.converge(s.file(plain), "moldau.replication.path", "moldau.leader.racks")
	wantStore("t", false)

	// A topic keeps the default of its creation, although its file does not list the property.
	byDefault := doc("Config", "cluster", "type: cluster", "config: {moldau.replication.path: store}")
	s.converge(s.file(byDefault, plain, doc("Topic", "new", "partitions: 1")))
	wantStore("t", false)
	wantStore("new", true)
	s.converge(s.file(doc("Topic", "new", "config: {moldau.replication.path: network}")))
	wantStore("new", false)
}
