package catalog_test

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
)

func TestPolicyOf(t *testing.T) {
	declared := []catalog.Policy{{Enabled: true, IntervalMs: 5, RetentionMs: 10}, {}, {Enabled: true, IntervalMs: 9, RetentionMs: 99}}
	for _, c := range []struct {
		registered []int32
		want       string
	}{
		{[]int32{0, 1, 2}, "{true 5 99} [0 2]"},
		{[]int32{0, 1}, "{true 5 10} [0]"},
		{[]int32{1, 2}, "{true 9 99} [2]"},
		{[]int32{1, 3}, "{false 0 0} []"},
		{[]int32{3}, "{true 5 99} [0 2]"}, // all brokers that declared a policy were replaced
	} {
		var records []metarecord.Record
		for id, p := range declared {
			records = append(records, &metarecord.NoOp{Entries: []metarecord.Entry{{Key: catalog.PolicyKey(int32(id)), Version: 1, Value: catalog.Encode(p)}}})
		}
		for _, id := range c.registered {
			records = append(records, &metarecord.RegisterBroker{BrokerID: id})
		}
		loader := metaimage.NewLoader("c")
		for _, r := range records {
			err := loader.Add(r)
			if err != nil {
				t.Fatal(err)
			}
		}
		got := fmt.Sprint(catalog.PolicyOf(loader.Image(0, 0)))
		if got != c.want {
			t.Errorf("with the brokers %v: got %s, want %s", c.registered, got, c.want)
		}
	}
}
