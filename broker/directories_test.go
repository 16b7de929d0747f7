package broker

import (
	"testing"

	"github.com/moldau/moldau/broker/config"
)

func TestTailsFitIntoTheMemoryLimit(t *testing.T) {
	for _, c := range []struct {
		limit, want int64
		explicit    bool
	}{{0, 128 << 20, false}, {8 << 30, 128 << 20, false}, {256 << 20, 16 << 20, false}, {256 << 20, 128 << 20, true}} {
		cfg := Config{Settings: config.Default(), MemoryLimit: c.limit}
		if c.explicit {
			cfg.Settings.Static = config.Map{"moldau.disk.tail.bytes": "134217728"}
		}
		if got := cfg.tailBytes(); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
