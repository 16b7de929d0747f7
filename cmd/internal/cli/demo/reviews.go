package demo

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

const (
	reviewsTopic = "reviews"
	// reviewInterval is the time between two reviews.
	reviewInterval = 2 * time.Second
)

const reviewSchema = `{"type": "record", "name": "Review", "namespace": "shop", "fields": [
  {"name": "product", "type": "string"},
  {"name": "stars", "type": "int", "doc": "1 to 5"}
]}`

// createReviews creates a topic with schema validation. The demo sends it no invalid record, because
// the health checks would warn about that.
func (s *shop) createReviews(ctx context.Context) error {
	spec := admin.TopicSpec{Partitions: 1, ReplicationFactor: 1, Configs: map[string]string{"confluent.value.schema.validation": "true"}}
	_, err := admin.NewClient(s.producer, requestTimeout).CreateTopics(ctx, spec, reviewsTopic)
	if err != nil {
		return err
	}
	cluster, err := kadm.NewClient(s.producer).BrokerMetadata(ctx)
	if err != nil {
		return err
	}
	s.clusterID = cluster.Cluster
	registry, err := serde.NewRegistry(serde.Config{URL: s.at.Registry, HTTP: s.http})
	if err != nil {
		return err
	}
	_, err = registry.Register(ctx, reviewsTopic+"-value", schema.Avro, reviewSchema)
	return err
}

// review produces reviews through the REST Proxy until ctx is done.
func (s *shop) review(ctx context.Context) {
	proxy := jsonapi.Endpoint{Name: "the REST Proxy", URL: s.at.REST, HTTP: s.http}
	var id int64
	s.repeat(ctx, "produce reviews", reviewInterval, func() error {
		id++
		_, o := newOrder(id)
		var result jsonapi.Error
		record := object{"value": object{"schema_version": 1, "data": object{"product": o.Product, "stars": 1 + o.Quantity}}}
		err := proxy.Call(ctx, http.MethodPost, jsonapi.Path("v3", "clusters", s.clusterID, "topics", reviewsTopic, "records"), record, &result)
		if err == nil && result.Code != http.StatusOK {
			return fmt.Errorf("the REST Proxy rejected a review: %s", result.Message)
		}
		return err
	})
}
