package metaimage

import (
	"testing"

	"github.com/moldau/moldau/broker/metadata/metaimage/pmap"
)

// TestLayerDoesNotSearchTheImage checks that the cost of a lookup does not depend on the number of topics.
func TestLayerDoesNotSearchTheImage(t *testing.T) {
	comparisons := 0
	img := New("cluster")
	configs := pmap.New[ConfigKey, ConfigValue](func(a, b ConfigKey) int {
		comparisons++
		return compareConfigKey(a, b)
	})
	for _, name := range []string{"a", "b", "c"} {
		configs = configs.Set(ConfigKey{Resource{ResourceTopic, name}, "retention.ms"}, ConfigValue{Value: name})
	}
	img.configs = configs.View()
	layer := img.ExplicitConfigs(Resource{ResourceTopic, "b"})
	comparisons = 0
	value, _ := layer.Get("retention.ms")
	_, found := layer.Get("segment.ms")
	if value != "b" || found || comparisons > 0 {
		t.Errorf("value %q, found a missing config: %v, %d comparisons", value, found, comparisons)
	}
}
