package backup

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
)

type eventLines []string

func (l *eventLines) Emit(e event.Event) { *l = append(*l, fmt.Sprint(e.Kind(), e.Attrs())) }

func TestBrokersThatIgnoreThePolicyAreReportedOnce(t *testing.T) {
	loader := metaimage.NewLoader("c")
	for id, level := range []metaimage.Level{metaimage.LevelBackupPolicy, metaimage.LevelBackupPolicy - 1} {
		features := []metarecord.BrokerFeature{{Name: metaimage.FeatureLevels, MaxSupportedVersion: int16(level)}}
		err := loader.Add(&metarecord.RegisterBroker{BrokerID: int32(id), Features: features})
		if err != nil {
			t.Fatal(err)
		}
	}
	img := loader.Image(0, 0)
	var events eventLines
	s := &Service{cfg: Config{Events: &events}}
	var reported []int32
	for i, want := range []string{"[]", "[backup-policy-ignored[brokers=[1]]]", "[backup-policy-ignored[brokers=[1]]]"} {
		reported = s.reportIgnoring(&rules{img: img, policy: catalog.Policy{Enabled: i > 0}}, reported)
		if fmt.Sprint(events) != want {
			t.Errorf("image %d: got %v, want %s", i, events, want)
		}
	}
}
