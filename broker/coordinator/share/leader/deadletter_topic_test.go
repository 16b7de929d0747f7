package leader

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/internal/protocol/tenant"
)

func TestDefaultLetterTopic(t *testing.T) {
	const day = 24 * 60 * 60 * 1000
	strict := tenant.Policy{
		Partitions: tenant.Range{Min: 3}, Replication: tenant.Range{Min: 3}, RetentionMs: tenant.Range{Max: 2 * day},
	}
	for _, c := range []struct {
		retentionMs int64
		policy      tenant.Policy
		want        string // partitions, replicas and retention
	}{
		{day, tenant.Policy{}, fmt.Sprint(1, 2, 7*day)},
		{30 * day, tenant.Policy{}, fmt.Sprint(1, 2, 30*day)},
		{-1, tenant.Policy{RetentionMs: tenant.Range{Min: day}}, "1 2 -1"},
		{day, strict, fmt.Sprint(3, 3, 2*day)},
		{-1, strict, fmt.Sprint(3, 3, 2*day)},
	} {
		topic := defaultLetterTopic(2, c.retentionMs, c.policy)
		got := fmt.Sprintf("%d %d %s", topic.NumPartitions, topic.ReplicationFactor, *topic.Configs[1].Value)
		if got != c.want {
			t.Errorf("retention %d and policy %+v: got %s, want %s", c.retentionMs, c.policy, got, c.want)
		}
	}
}
