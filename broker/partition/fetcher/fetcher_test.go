package fetcher

import (
	"testing"
	"testing/synctest"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// The inter-broker listener comes first wherever the leader lists it. The others keep their order.
func TestOwnListenerComesFirst(t *testing.T) {
	r := metarecord.NewRegisterBroker()
	r.BrokerID, r.EndPoints = 2, []metarecord.BrokerEndpoint{{Name: "A"}, {Name: "B"}, {Name: "C"}}
	r.IncarnationID[0] = 2
	img, _, err := metaimage.New("c").Apply([]metarecord.Record{&metarecord.FeatureLevel{Name: metaimage.FeatureMetadataVersion, FeatureLevel: 30}, r}, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	for listener, want := range map[string]string{"A": "ABC", "B": "BAC", "C": "CAB", "D": "ABC"} {
		f := &Fetcher{cfg: Config{Listener: listener}}
		f.image.Store(img)
		all, named := f.endPoints(2)
		got := ""
		for _, e := range all {
			got += e.Name
		}
		if got != want || named != (listener != "D") {
			t.Errorf("listener %s: order %s, named %t, want %s", listener, got, named, want)
		}
	}
}

func TestIncompleteConfigIsRejected(t *testing.T) {
	for name, omit := range map[string]func(*Config){
		"clock":        func(c *Config) { c.Clock = nil },
		"network":      func(c *Config) { c.Network = nil },
		"entropy":      func(c *Config) { c.Entropy = nil },
		"events":       func(c *Config) { c.Events = nil },
		"broker epoch": func(c *Config) { c.BrokerEpoch = nil },
		"listener":     func(c *Config) { c.Listener = "" },
		"timeout":      func(c *Config) { c.Timeout = 0 },
	} {
		cfg := new(cluster).config()
		omit(&cfg)
		if _, err := New(cfg); err == nil {
			t.Errorf("a configuration without the %s was accepted", name)
		}
	}
}

// TestClose checks that Close interrupts a fetch that waits at the leader, and that a closed fetcher
// ignores new replicas.
func TestClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "inner")
		c.follow(handle(1, 0), 10)
		s := c.session("inner")
		c.f.Close()
		s.wantClosed()
		if c.follow(handle(1, 1), 10); len(c.accepted) > 0 || c.f.Stats().Partitions != 1 {
			t.Errorf("after Close: %d new connections, %+v", len(c.accepted), c.f.Stats())
		}
	})
}
