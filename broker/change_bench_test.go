package broker_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/tenant"
)

// BenchmarkOneMore measures one more entry among many in the metadata, and the Produce request that follows it.
func BenchmarkOneMore(b *testing.B) {
	for _, kind := range []struct {
		name    string
		entries int
		add     func(c *client, from, to int)
	}{
		{"user quota", 100_000, func(c *client, from, to int) { c.addQuotas("user", "producer_byte_rate", from, to) }},
		{"IP quota", 100_000, func(c *client, from, to int) {
			c.addQuotas("ip", "connection_creation_rate", from, to)
		}},
		{"SCRAM user", 100_000, (*client).addScramUsers},
		{"tenant", 900, (*client).addTenants}, // a cluster has at most 1,000
		{"topic config", 100_000, (*client).addTopicConfigs},
	} {
		b.Run(kind.name, func(b *testing.B) {
			c, _ := benchNode(b, 1, "os")
			produce := benchProduce(b, 1, "t", 1, 1)
			const step = 100
			for from := 0; from < kind.entries; from += step {
				kind.add(c, from, from+step)
			}
			c.roundTrip(produce)
			var producing time.Duration
			for i := 0; b.Loop(); i++ {
				kind.add(c, kind.entries+i, kind.entries+i+1)
				began := time.Now()
				c.roundTrip(produce)
				producing += time.Since(began)
			}
			b.ReportMetric(float64(producing.Microseconds())/float64(b.N), "µs/produce")
		})
	}
}

// mustSucceed panics, because the client of a benchmark has no running test.
func mustSucceed(code int16, message *string) {
	if code != 0 {
		panic(fmt.Sprintf("error %d: %s", code, *message))
	}
}

func (c *client) addQuotas(entityType, key string, from, to int) {
	req := &kmsg.AlterClientQuotasRequest{}
	for i := from; i < to; i++ {
		name := fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255)
		req.Entries = append(req.Entries, kmsg.AlterClientQuotasRequestEntry{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: entityType, Name: &name}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: key, Value: 1000}},
		})
	}
	for _, e := range c.roundTrip(req).(*kmsg.AlterClientQuotasResponse).Entries {
		mustSucceed(e.ErrorCode, e.ErrorMessage)
	}
}

func (c *client) addScramUsers(from, to int) {
	req := &kmsg.AlterUserSCRAMCredentialsRequest{}
	for i := from; i < to; i++ {
		req.Upsertions = append(req.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: fmt.Sprint("user", i), Mechanism: 1, Iterations: 4096,
			Salt: make([]byte, 16), SaltedPassword: make([]byte, 32),
		})
	}
	for _, r := range c.roundTrip(req).(*kmsg.AlterUserSCRAMCredentialsResponse).Results {
		mustSucceed(r.ErrorCode, r.ErrorMessage)
	}
}

// addTenants repeats the last tenant with other prefixes, once the cluster has its maximum.
func (c *client) addTenants(from, to int) {
	for i := from; i < to; i++ {
		c.mustSetConfig(tenant.ResourceType, fmt.Sprint("team", min(i, 999)), tenant.Prefix, fmt.Sprintf("team%d.", i))
	}
}

func (c *client) addTopicConfigs(from, to int) {
	keys := []string{
		"retention.ms", "retention.bytes", "segment.ms", "segment.bytes", "flush.ms", "flush.messages",
		"delete.retention.ms", "file.delete.delay.ms", "max.message.bytes", "min.compaction.lag.ms",
	}
	for i := from; i < to; i++ {
		topic := fmt.Sprint("topic", i/len(keys))
		switch {
		case i%len(keys) != 0:
			c.mustSetConfig(kmsg.ConfigResourceTypeTopic, topic, keys[i%len(keys)], "10000000")
		case to-i < len(keys):
			c.createTopic(topic, 1, keys[0]+"=10000000")
		default:
			var all []string
			for _, key := range keys {
				all = append(all, key+"=10000000")
			}
			c.createTopic(topic, 1, all...)
			i += len(keys) - 1
		}
	}
}

func (c *client) mustSetConfig(kind kmsg.ConfigResourceType, resource, key, value string) {
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kind, ResourceName: resource,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
	}}}
	r := c.roundTrip(req).(*kmsg.IncrementalAlterConfigsResponse).Resources[0]
	mustSucceed(r.ErrorCode, r.ErrorMessage)
}
