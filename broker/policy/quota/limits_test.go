package quota

import (
	"maps"
	"testing"

	"pgregory.net/rapid"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

func TestChangesGiveTheSameLimitsAsTheWholeImage(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		images := []*metaimage.Image{metaimage.New("c")}
		var limits *Limits
		for i := range int64(20) {
			kind := rapid.SampledFrom([]string{User, ClientID, Address}).Draw(t, "kind")
			name := rapid.SampledFrom([]string{"::1", "0:0:0:0:0:0:0:1", "192.0.2.1"}).Draw(t, "name")
			next, _, err := images[i].Apply([]metarecord.Record{&metarecord.ClientQuota{
				Entity: []metarecord.QuotaEntity{{EntityType: kind, EntityName: &name}},
				Key:    rapid.SampledFrom([]string{Mutation, Connected}).Draw(t, "key"),
				Value:  float64(i + 1), Remove: rapid.Bool().Draw(t, "remove"),
			}}, i, 1)
			if err != nil {
				t.Fatal(err)
			}
			images = append(images, next)
			img := images[rapid.IntRange(0, len(images)-1).Draw(t, "image")]
			limits = limits.At(img)
			got, want := limits, Of(img)
			if got.mutations != want.mutations ||
				!maps.Equal(maps.Collect(got.of.All()), maps.Collect(want.of.All())) ||
				!maps.Equal(maps.Collect(got.addresses.All()), maps.Collect(want.addresses.All())) {
				t.Fatalf("got %+v, want %+v", got, want)
			}
		}
	})
}
