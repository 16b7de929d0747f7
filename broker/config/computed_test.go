package config

import (
	"strings"
	"testing"
)

func TestDescribeBrokerReturnsComputedDefaults(t *testing.T) {
	names := []string{ // sorted, as the descriptions are
		"default.replication.factor", "log.dir", "log.dirs", "min.insync.replicas", "offsets.topic.replication.factor",
		"share.coordinator.state.topic.min.isr", "share.coordinator.state.topic.replication.factor",
		"transaction.state.log.min.isr", "transaction.state.log.replication.factor",
	}
	for _, c := range []struct {
		brokers          int
		static, defaults Map
		want             string // an asterisk marks an explicit value
	}{
		{brokers: 0, want: "1 ./data ./data 1 1 1 1 1 1"},
		{brokers: 2, want: "2 ./data ./data 1 2 1 2 1 2"},
		{brokers: 9, want: "3 ./data ./data 2 3 2 3 2 3"},
		{brokers: 9, static: Map{"default.replication.factor": "5", "log.dir": "/a"}, want: "5* /a* /a 3 3 2 3 2 3"},
		{brokers: 3, static: Map{"transaction.state.log.replication.factor": "1"},
			want: "3 ./data ./data 2 3 2 3 1 1*"},
		{brokers: 3, static: Map{"log.dirs": "/b"}, defaults: Map{"min.insync.replicas": "3"},
			want: "3 /b /b* 3* 3 3 3 3 3"},
	} {
		var values []string
		layers := Layers{Static: c.static, DefaultBroker: c.defaults, Brokers: c.brokers}
		for _, d := range DescribeBroker(layers, names) {
			if d.Null || d.Synonyms[0].Value != d.Value {
				t.Errorf("%d brokers: got %+v", c.brokers, d)
			}
			if d.Origin != OriginDefault {
				d.Value += "*"
			}
			values = append(values, d.Value)
		}
		if got := strings.Join(values, " "); got != c.want {
			t.Errorf("%d brokers, %v, %v: got %s, want %s", c.brokers, c.static, c.defaults, got, c.want)
		}
	}
}
