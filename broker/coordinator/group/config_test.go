package group

import "testing"

func TestConfigLimits(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Config)
		valid  bool
	}{
		"smallest values":        {func(c *Config) { *c = Config{MaxSize: 1, OffsetsRetention: 1, OffsetsRetentionCheckInterval: 1} }, true},
		"negative session":       {func(c *Config) { c.SessionTimeoutMin = -1 }, false},
		"reversed sessions":      {func(c *Config) { c.SessionTimeoutMax = c.SessionTimeoutMin - 1 }, false},
		"negative delay":         {func(c *Config) { c.InitialRebalanceDelay = -1 }, false},
		"no members":             {func(c *Config) { c.MaxSize = 0 }, false},
		"negative metadata size": {func(c *Config) { c.OffsetMetadataMaxBytes = -1 }, false},
		"no retention":           {func(c *Config) { c.OffsetsRetention = 0 }, false},
		"no check interval":      {func(c *Config) { c.OffsetsRetentionCheckInterval = 0 }, false},
	} {
		cfg := DefaultConfig()
		c.change(&cfg)
		if _, err := New(cfg); (err == nil) != c.valid {
			t.Errorf("%s: %v", name, err)
		}
	}
}
