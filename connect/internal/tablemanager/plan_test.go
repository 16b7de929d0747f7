package tablemanager

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/tabletask"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

func enabled(id byte, pairs ...string) topic {
	t := topic{id: [16]byte{id}, properties: map[string]string{topictable.EnableProperty: "TRUE"}}
	for pair := range slices.Chunk(pairs, 2) {
		t.properties[pair[0]] = pair[1]
	}
	return t
}

func TestChanges(t *testing.T) {
	c := cluster{group: "connect-cluster", topics: map[string]topic{}}
	for _, name := range strings.Fields("same denied disabled deleted recreated altered") {
		c.topics[name] = enabled(1)
	}
	existing := c.changes(nil)
	c.topics["denied"], c.topics["disabled"] = topic{}, topic{properties: map[string]string{}}
	c.topics["recreated"], c.topics["altered"] = enabled(2), enabled(1, topictable.CommitProperty, "500")
	delete(c.topics, "deleted")
	isDeleted := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(c.changes(existing))) {
		isDeleted[strings.TrimPrefix(name, topictable.ConnectorPrefix)] = c.changes(existing)[name] == nil
	}
	want := map[string]bool{"disabled": true, "deleted": true, "recreated": false, "altered": false}
	if len(existing) != 6 || !maps.Equal(isDeleted, want) {
		t.Errorf("got %v from %d connectors", isDeleted, len(existing))
	}
}

func TestConnectorConfig(t *testing.T) {
	c := cluster{group: "other"}
	config := c.connectorConfig("t", enabled(1, topictable.PartitionProperty, "${env:SECRET}"))
	if config["name"] != "moldau-table-t@other" || config[topictable.PartitionProperty] != "" ||
		config[tabletask.StopKey] == "" {
		t.Errorf("got %v", config)
	}
}

func TestIsNearRetention(t *testing.T) {
	for _, c := range []struct {
		progress
		firstYoung         int64
		hasSizeLimit, want bool
	}{
		{progress{0, 5, 10}, 6, false, true}, {progress{0, 5, 10}, 5, false, false},
		{progress{0, 10, 10}, 12, false, false}, // an open transaction
		{progress{10, 12, 20}, 0, true, true}, {progress{10, 16, 20}, 0, true, false},
		{progress{0, 0, 20}, 0, true, false}, {progress{10, 12, 20}, 0, false, false},
	} {
		if c.isNearRetention(c.firstYoung, c.hasSizeLimit) != c.want {
			t.Errorf("%+v", c)
		}
	}
}
