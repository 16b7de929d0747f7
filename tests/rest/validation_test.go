package rest

import (
	"sync"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

// The broker's reason reaches the caller, and the valid records of all callers are written once.
func TestSchemaValidation(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	c := startProxy(t, n.Kafka, "schema.registry.url="+node.Service(t, "registry", n.Kafka))
	c.createTopic("orders", 1, "confluent.value.schema.validation=true")
	var callers sync.WaitGroup
	for range 10 {
		callers.Go(func() {
			c.in("avro").expect("POST /topics/orders", withSchema(`"int"`, "1", "2"), 200, `"error":null`, `"error":null`)
		})
		callers.Go(func() {
			c.expect("POST /topics/orders", records(`"plain text"`), 200, "50002", "INVALID_RECORD", "schema ID")
		})
	}
	callers.Wait()
	c.expect("POST "+c.cluster()+"/topics/orders/records", `{"value":{"data":1}}{"value":{"type":"BINARY","data":"AAAAAGMC"}}{"value":{"data":2}}`,
		200, `"offset":20,`, "40002", "99", `"offset":21,`)
}
