package watch

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// A topic with one replica has these sizes in megabytes, five minutes apart. Its disk has 3,000 MB free.
func TestForecast(t *testing.T) {
	const mb, never = 1_000_000, -1
	steady := []int64{0, 300, 600, 900} // 1 MB/s
	for name, c := range map[string]struct {
		sizes    []int64
		configs  map[string]string
		wantSecs int64
	}{
		"unlimited":       {steady, nil, 3000},
		"long retention":  {steady, map[string]string{"retention.ms": "86400000"}, 3000},
		"short retention": {steady, map[string]string{"retention.ms": "3600000"}, never},
		"size limit":      {steady, map[string]string{"retention.bytes": "2000000000"}, never},
		"compacted":       {steady, map[string]string{"retention.ms": "1", "cleanup.policy": "compact"}, 3000},
		"tiered":          {steady, map[string]string{"remote.storage.enable": "true", "local.retention.ms": "1"}, -1},
		"large segments":  {steady, map[string]string{"retention.ms": "3600000", "segment.bytes": "1000000000"}, 3000},
		"one burst":       {[]int64{0, 500, 900, 900}, nil, never},
		"too early":       {steady[:3], nil, never},
	} {
		configs := kadm.ResourceConfigs{{Name: "t", Configs: []kadm.Config{
			{Key: "cleanup.policy", Value: new("delete")}, {Key: "segment.bytes", Value: new("1000000")},
		}}}
		for key, value := range c.configs {
			configs[0].Configs = append(configs[0].Configs, kadm.Config{Key: key, Value: &value})
		}
		var f forecast
		for i, size := range c.sizes {
			sample := sizeSample{int64(i) * growthIntervalMs, map[share]shareSize{{1, "t"}: {size * mb, 1}}}
			f.add(sample, func([]string) kadm.ResourceConfigs { return configs })
		}
		got := f.fullInMs(1, 3000*mb)
		if got != max(c.wantSecs*1000, never) {
			t.Errorf("%s: got %d ms, want %d s", name, got, c.wantSecs)
		}
	}
}
