package controller

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// activeWith returns an active controller whose log contains the given records.
func activeWith(t *testing.T, cfg Config, records ...metarecord.Record) *Machine {
	t.Helper()
	version := &metarecord.FeatureLevel{Name: metaimage.FeatureMetadataVersion, FeatureLevel: 30}
	img, _, err := metaimage.New("c").Apply(append([]metarecord.Record{version}, records...), 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	m := New(cfg)
	m.Activate(img, img.Offset()+1, 2, Times{})
	return m
}

// TestTopicDeletionDisabled checks that no topic is deleted if delete.topic.enable is false. As in
// Kafka, requests before version 3 fail with INVALID_REQUEST.
func TestTopicDeletionDisabled(t *testing.T) {
	cfg, name := testConfig(), "orders"
	cfg.DeleteTopics = false
	for version, want := range map[int16]kafka.ErrorCode{2: kafka.ErrInvalidRequest, 3: kafka.ErrTopicDeletionDisabled} {
		m := activeWith(t, cfg, atLevel(metaimage.LevelNewest, 0),
			&metarecord.Topic{Name: name, TopicID: kafka.UUID{1}})
		d := m.Handle(Times{}, &kmsg.DeleteTopicsRequest{Version: version, TopicNames: []string{name}})
		topics := d.Reply.(*kmsg.DeleteTopicsResponse).Topics
		if len(topics) != 1 || kafka.ErrorCode(topics[0].ErrorCode) != want || len(d.Records) != 0 {
			t.Errorf("version %d: got %+v and %d records, want %s and no records", version, topics, len(d.Records), want.Name())
		}
	}
}

// retentionTable is a ConfigValidator that describes the retention configs of a topic.
type retentionTable struct{ table }

func (r retentionTable) DescribeTopic(s TopicSettings) []DescribedSetting {
	ms, cleanup := r.get(s, "retention.ms", "500"), r.get(s, "cleanup.policy", "delete")
	return []DescribedSetting{{Name: "retention.ms", Value: &ms}, {Name: "cleanup.policy", Value: &cleanup}}
}

// TestRetentionPolicy checks that the topic policy applies to a config change only if the change
// affects the retention. Topics that are only compacted are exempt.
func TestRetentionPolicy(t *testing.T) {
	config := func(typ metaimage.ResourceType, resource, name, value string) metarecord.Record {
		return &metarecord.Config{ResourceType: int8(typ), ResourceName: resource, Name: name, Value: &value}
	}
	cfg := testConfig()
	cfg.Configs = retentionTable{}
	for _, c := range []struct {
		name, value string
		want        kafka.ErrorCode
	}{
		{"retention.ms", "100", kafka.ErrNone},
		{"retention.ms", "101", kafka.ErrPolicyViolation},
		{"retention.ms", "-1", kafka.ErrPolicyViolation},
		{"cleanup.policy", "compact", kafka.ErrNone},
		{configUnclean, "true", kafka.ErrNone}, // the retention already exceeds the limit
	} {
		m := activeWith(t, cfg, atLevel(metaimage.LevelNewest, 0),
			&metarecord.Topic{Name: "orders", TopicID: kafka.UUID{1}},
			config(metaimage.ResourceTenant, "", tenant.TopicRetentionMax, "100"))
		d := m.Handle(Times{}, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: c.name, Value: &c.value}},
		}}})
		got := kafka.ErrorCode(d.Reply.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode)
		if got != c.want || (len(d.Records) > 0) != (c.want == kafka.ErrNone) {
			t.Errorf("%s=%s: got %s and %d records, want %s", c.name, c.value, got.Name(), len(d.Records), c.want.Name())
		}
	}
}

// TestDeleteTopicTargets checks how a request may identify a topic. A topic that is listed twice
// gets one error and is not deleted.
func TestDeleteTopicTargets(t *testing.T) {
	type targets = []kmsg.DeleteTopicsRequestTopic
	name := kmsg.StringPtr("orders")
	for _, c := range []struct {
		name    string
		targets targets
		want    kafka.ErrorCode
	}{
		{"name", targets{{Topic: name}}, kafka.ErrNone},
		{"ID", targets{{TopicID: ordersID}}, kafka.ErrNone},
		{"unknown name", targets{{Topic: kmsg.StringPtr("absent")}}, kafka.ErrUnknownTopicOrPartition},
		{"unknown ID", targets{{TopicID: kafka.UUID{2}}}, kafka.ErrUnknownTopicID},
		{"neither name nor ID", targets{{}}, kafka.ErrInvalidRequest},
		{"name and ID", targets{{Topic: name, TopicID: ordersID}}, kafka.ErrInvalidRequest},
		{"name twice", targets{{Topic: name}, {Topic: name}}, kafka.ErrInvalidRequest},
		{"ID twice", targets{{TopicID: ordersID}, {TopicID: ordersID}}, kafka.ErrInvalidRequest},
		{"name, then ID", targets{{Topic: name}, {TopicID: ordersID}}, kafka.ErrInvalidRequest},
		{"ID, then name", targets{{TopicID: ordersID}, {Topic: name}}, kafka.ErrInvalidRequest},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, ordersTopic(healthyPartition())...)
			d := f.Handle(f.now, &kmsg.DeleteTopicsRequest{Version: 6, Topics: c.targets})
			results := d.Reply.(*kmsg.DeleteTopicsResponse).Topics
			if len(results) != 1 {
				t.Fatalf("got %+v, want one result", results)
			}
			res := results[0]
			f.check(d, res.ErrorCode, res.ErrorMessage, c.want)
			if c.want == kafka.ErrNone && (f.Image().Topic(ordersID) != nil || res.Topic == nil || *res.Topic != *name || res.TopicID != ordersID) {
				t.Errorf("got %+v, want the name and ID of a deleted topic", res)
			}
		})
	}
}

// TestCreatePartitionsWithAssignment adds partitions to a topic with one partition and two replicas.
// Brokers 4 and 5 are fenced.
func TestCreatePartitionsWithAssignment(t *testing.T) {
	const invalid = kafka.ErrInvalidReplicaAssignment
	for _, c := range []struct {
		name        string
		count       int32
		assignments [][]int32
		want        kafka.ErrorCode
	}{
		{"valid", 3, [][]int32{{3, 2}, {4, 1}}, kafka.ErrNone},
		{"too few assignments", 3, [][]int32{{1, 2}}, invalid},
		{"too many assignments", 2, [][]int32{{1, 2}, {2, 3}}, invalid},
		{"other replication factor", 2, [][]int32{{1}}, invalid},
		{"unknown broker", 3, [][]int32{{1, 2}, {1, 9}}, invalid},
		{"only fenced brokers", 3, [][]int32{{1, 2}, {4, 5}}, invalid},
		{"no increase", 1, [][]int32{{1, 2}}, kafka.ErrInvalidPartitions},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, append(ordersTopic(partitionRecord(1, []int32{1, 2}, []int32{1, 2})), brokerRecord(5, true))...)
			if f.grow(c.want, "orders", c.count, c.assignments...); c.want != kafka.ErrNone {
				return
			}
			for i, want := range c.assignments {
				if got := f.orders(int32(i + 1)).Replicas; !slices.Equal(got, want) {
					t.Errorf("partition %d has the replicas %v, want %v", i+1, got, want)
				}
			}
		})
	}
}
