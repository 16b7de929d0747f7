package cluster

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/protocol/ownership"
)

func TestMarkerChanges(t *testing.T) {
	kept, added, removed := ownership.OperatorPrefix+"log.retention.ms", ownership.OperatorObject("KafkaTopic", "a"), ownership.OperatorObject("KafkaUser", "b")
	got := markerChanges([]string{kept, added, added}, []admin.ConfigEntry{{Name: kept}, {Name: removed}, {Name: "num.io.threads"}})
	want := []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: removed}, {Op: kadm.SetConfig, Name: added, Value: new("true")}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
