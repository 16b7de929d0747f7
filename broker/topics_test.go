package broker

import (
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// Replicas use the current producer.id.expiration.ms, whether it is set for this broker, for all
// brokers, or in the node's properties.
func TestProducerIDsExpireAsSetNow(t *testing.T) {
	settings, _, err := config.Load([]config.Property{{Name: "producer.id.expiration.ms", Value: "1000"}})
	if err != nil {
		t.Fatal(err)
	}
	b := &Broker{cfg: Config{Settings: settings}}
	img := metaimage.New("cluster")
	expect := func(ms int64) {
		t.Helper()
		if got := b.topicConfig(img, "t").Replica.Log.ProducerExpirationMs; got != ms {
			t.Errorf("producers are forgotten after %d ms, want %d", got, ms)
		}
	}
	expect(1000)
	for i, resource := range []string{"", "1"} {
		c := metarecord.NewConfig()
		value := []string{"2000", "3000"}[i]
		c.ResourceType, c.ResourceName, c.Name, c.Value = int8(metaimage.ResourceBroker), resource, "producer.id.expiration.ms", &value
		if img, _, err = img.Apply([]metarecord.Record{c}, int64(i), 1); err != nil {
			t.Fatal(err)
		}
		expect([]int64{2000, 3000}[i])
	}
}
