package broker

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/simhook/tune"
)

// The transaction state topic uses `os` durability only if its own property selects it. Committed
// offsets are always synced.
func TestDurabilityOfCoordinators(t *testing.T) {
	for setting, transactions := range map[string]string{"moldau.durability": "sync", "moldau.transaction.state.durability": "os"} {
		set, _, err := config.Load([]config.Property{{Name: setting, Value: "os"}})
		if err != nil {
			t.Fatal(err)
		}
		want := map[string]string{kafka.OffsetsTopicName: "sync", kafka.TransactionsTopicName: transactions}
		for _, kind := range coordinatorKinds(set, &tune.Params{}, func() int64 { return 0 }, func(err error) { t.Error(err) }) {
			if want[kind.Topic] != "" && !slices.Contains(kind.Configs, [2]string{"moldau.durability", want[kind.Topic]}) {
				t.Errorf("with %s=os, %s has %v; want %s", setting, kind.Topic, kind.Configs, want[kind.Topic])
			}
		}
	}
}
