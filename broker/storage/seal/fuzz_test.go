package seal

import (
	"reflect"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock/manual"
)

// FuzzRing checks that a decoded ring has a key for each topic, and keeps its keys when it is stored.
func FuzzRing(f *testing.F) {
	entropy := manual.NewEntropy(1)
	seed := NewRing(entropy)
	f.Add(seed.Encode())
	f.Add(make([]byte, 8)) // no secret
	seed.Rotate(kafka.UUID{1}, entropy)
	seed.RotateAll(entropy)
	f.Add(seed.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := DecodeRing(b)
		if err != nil {
			return
		}
		for _, topic := range append(r.pinnedTopics(), kafka.UUID{2}) {
			if _, ok := r.find(topic, r.newest(topic).id); !ok {
				t.Errorf("the newest key of topic %v is not found", topic)
			}
		}
		if again, err := DecodeRing(r.Encode()); err != nil || !reflect.DeepEqual(r, again) {
			t.Errorf("the stored ring differs: %v", err)
		}
	})
}
