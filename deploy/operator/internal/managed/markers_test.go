package managed

import (
	"context"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/moldau/moldau/internal/client/declare/resource"

	"github.com/moldau/moldau/deploy/operator/internal/api"
)

type topicResource = api.Object[resource.TopicSpec, api.ManagedStatus]

// topicCache is a cache that has only topics.
type topicCache struct {
	client.Reader
	topics []topicResource
}

func (c topicCache) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	if topics, ok := list.(*api.List[resource.TopicSpec, api.ManagedStatus]); ok {
		topics.Items = c.topics
	}
	return nil
}

func TestMarkers(t *testing.T) {
	got, err := Markers(t.Context(), topicCache{topics: []topicResource{
		{Status: api.ManagedStatus{Cluster: "demo", Name: "orders"}},
		{Status: api.ManagedStatus{Cluster: "other", Name: "foreign"}},
		{}, // never applied
		{Status: api.ManagedStatus{Cluster: "demo", Name: "deleted"}, ObjectMeta: metav1.ObjectMeta{DeletionTimestamp: &metav1.Time{}}},
		{Status: api.ManagedStatus{Cluster: "demo", Name: "released"}, ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{"kafka.moldau.io/managed": "false"}}},
	}}, client.ObjectKey{Name: "demo"})
	if want := []string{"moldau.operator.owns.KafkaTopic/orders"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}
