package manifest

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestResourcesTakeUnits(t *testing.T) {
	for text, want := range map[string]string{
		head("Topic") + "  config: {retention.ms: 7d}":                        `"retention.ms":"604800000"`,
		head("Topic") + "  config: {retention.ms: 6M}":                        `:5: KafkaTopic a: invalid value "6M"`,
		head("Config") + "  type: group\n  name: g\n  config: {a.ms: 1s}":     `"1000"`,
		head("Config") + "  type: cluster\n  config: {a.plugin.ms: 5s}":       `"5s"`,
		head("Tenant") + "  prefix: a.\n  config: {produce.byte.rate: 2MB/s}": `"2000000"`,
		head("User") + "  quotas: {producerByteRate: 10MB}":                   `"producerByteRate":10000000`,
	} {
		var got string
		if set, err := load(text); err != nil {
			got = err.Error()
		} else {
			spec, _ := json.Marshal(set.Resources[0].Spec) // the comparison fails after an error
			got = string(spec)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
