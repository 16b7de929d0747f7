package managed

import (
	"fmt"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/client/declare/resource"

	"github.com/moldau/moldau/deploy/operator/internal/api"
)

func TestDeletedTopicStopsItsResource(t *testing.T) {
	for _, c := range []struct{ known, current, accepted, recorded, want string }{
		{"", "", "", "", "<nil>"},
		{"", "a", "", "a", "<nil>"},
		{"a", "a", "", "a", "<nil>"},
		{"a", "", "", "a", "does not create it again"},
		{"a", "b", "", "a", "another topic has its name"},
		{"a", "", "a", "", "<nil>"},
		{"a", "b", "a", "b", "<nil>"},
		{"b", "", "a", "b", "deleted-topic=b"},
	} {
		i := &item{status: &api.ManagedStatus{TopicID: c.known}}
		i.Spec, i.Annotations = &resource.TopicSpec{}, map[string]string{api.AnnotationDeletedTopic: c.accepted}
		got := fmt.Sprint(i.recordTopic(c.current))
		if !strings.Contains(got, c.want) || i.status.TopicID != c.recorded {
			t.Errorf("%+v: got %s and the ID %q", c, got, i.status.TopicID)
		}
	}
}
