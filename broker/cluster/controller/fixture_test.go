package controller

import (
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/internal/protocol/zones"
)

// The epochs of a fixture's brokers and partitions.
const (
	fixtureBrokerEpoch    = 7
	fixtureLeaderEpoch    = 5
	fixturePartitionEpoch = 9
)

// ordersID is the ID of the topic that ordersTopic creates.
var ordersID = kafka.UUID{1}

// fixture is an active controller at the newest cluster level. Brokers 1 to 3 are unfenced, and
// broker 4 is fenced.
type fixture struct {
	*Machine
	t   *testing.T
	now Times
}

// newFixture returns a fixture whose log also contains the given records.
func newFixture(t *testing.T, records ...metarecord.Record) *fixture {
	t.Helper()
	return newFixtureAt(t, metaimage.LevelNewest, records...)
}

// newFixtureAt is like newFixture, for another cluster level.
func newFixtureAt(t *testing.T, level metaimage.Level, records ...metarecord.Record) *fixture {
	t.Helper()
	log := []metarecord.Record{atLevel(level, 0)}
	for id := int32(1); id <= 4; id++ {
		log = append(log, brokerRecord(id, id == 4))
	}
	cfg := testConfig()
	cfg.Configs = fullTable{}
	return &fixture{Machine: activeWith(t, cfg, append(log, records...)...), t: t}
}

func brokerRecord(id int32, fenced bool) *metarecord.RegisterBroker {
	r := metarecord.NewRegisterBroker()
	r.BrokerID, r.BrokerEpoch, r.Fenced, r.IncarnationID = id, fixtureBrokerEpoch, fenced, kafka.UUID{byte(id)}
	return r
}

// partitionRecord returns a partition for ordersTopic.
func partitionRecord(leader int32, replicas, isr []int32) *metarecord.Partition {
	return &metarecord.Partition{
		TopicID: ordersID, Replicas: replicas, ISR: isr, Leader: leader, Directories: make([]kafka.UUID, len(replicas)),
		LeaderEpoch: fixtureLeaderEpoch, PartitionEpoch: fixturePartitionEpoch,
	}
}

// healthyPartition returns a partition that broker 1 leads, with brokers 1 to 3 in the ISR.
func healthyPartition() *metarecord.Partition {
	return partitionRecord(1, []int32{1, 2, 3}, []int32{1, 2, 3})
}

// ordersTopic returns the records of the topic "orders". It numbers the partitions from 0.
func ordersTopic(partitions ...*metarecord.Partition) []metarecord.Record {
	records := []metarecord.Record{&metarecord.Topic{Name: "orders", TopicID: ordersID}}
	for id, p := range partitions {
		p.PartitionID = int32(id)
		records = append(records, p)
	}
	return records
}

// orders returns a partition of the topic "orders".
func (f *fixture) orders(id int32) *metaimage.Partition {
	return f.Image().Partition(kafka.TopicPartition{Topic: ordersID, Partition: id})
}

// ordersConfigs returns the records for configs of the topic "orders", given as name=value.
func ordersConfigs(configs ...string) (records []metarecord.Record) {
	for _, c := range configs {
		name, value, _ := strings.Cut(c, "=")
		records = append(records, topicConfig("orders", Setting{name, value}, false))
	}
	return records
}

var ordersResource = metaimage.Resource{Type: metaimage.ResourceTopic, Name: "orders"}

// alterRequestResource returns one resource of an IncrementalAlterConfigs request. An edit has the
// form name=value (SET), name+=value (APPEND), name-=value (SUBTRACT), -name (DELETE), or name (SET
// with a null value).
func alterRequestResource(r metaimage.Resource, edits ...string) kmsg.IncrementalAlterConfigsRequestResource {
	out := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceType(r.Type), ResourceName: r.Name}
	for _, edit := range edits {
		name, value, hasValue := strings.Cut(edit, "=")
		c := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: strings.Trim(name, "+-")}
		switch {
		case strings.HasPrefix(name, "-"):
			c.Op = kmsg.IncrementalAlterConfigOpDelete
		case strings.HasSuffix(name, "+"):
			c.Op = kmsg.IncrementalAlterConfigOpAppend
		case strings.HasSuffix(name, "-"):
			c.Op = kmsg.IncrementalAlterConfigOpSubtract
		}
		if hasValue {
			c.Value = &value
		}
		out.Configs = append(out.Configs, c)
	}
	return out
}

// alter edits the configs of one resource and checks the error code. It returns the records.
func (f *fixture) alter(want kafka.ErrorCode, r metaimage.Resource, edits ...string) []metarecord.Record {
	f.t.Helper()
	d := f.Handle(f.now, &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{alterRequestResource(r, edits...)}})
	res := d.Reply.(*kmsg.IncrementalAlterConfigsResponse).Resources[0]
	f.check(d, res.ErrorCode, res.ErrorMessage, want)
	return d.Records
}

// check checks the only result of a request. A rejected request must write no records.
func (f *fixture) check(d Decision, code int16, message *string, want kafka.ErrorCode) {
	f.t.Helper()
	if got := kafka.ErrorCode(code); got != want {
		f.t.Fatalf("got %s with the message %s, want %s", got.Name(), new(printer).text(message), want.Name())
	}
	if want != kafka.ErrNone && len(d.Records) > 0 {
		f.t.Fatalf("the rejected request wrote %d records", len(d.Records))
	}
}

// checkConfigs checks all explicit configs of a resource, given as name=value.
func (f *fixture) checkConfigs(r metaimage.Resource, configs ...string) {
	f.t.Helper()
	got, want := map[string]string{}, map[string]string{}
	for name, v := range f.Image().ConfigsOf(r) {
		if !v.Derived {
			got[name] = v.Value
		}
	}
	for _, c := range configs {
		name, value, _ := strings.Cut(c, "=")
		want[name] = value
	}
	if !maps.Equal(got, want) {
		f.t.Errorf("configs of %q: got %v, want %v", r.Name, got, want)
	}
}

// requestedTopic returns one topic of a CreateTopics request. Configs have the form name=value.
func requestedTopic(name string, partitions int32, factor int16, configs ...string) kmsg.CreateTopicsRequestTopic {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: factor}
	for _, c := range alterRequestResource(metaimage.Resource{}, configs...).Configs {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: c.Name, Value: c.Value})
	}
	return topic
}

// create creates one topic and checks the error code.
func (f *fixture) create(want kafka.ErrorCode, topic kmsg.CreateTopicsRequestTopic) *kmsg.CreateTopicsResponse {
	f.t.Helper()
	d := f.Handle(f.now, &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{topic}})
	reply := d.Reply.(*kmsg.CreateTopicsResponse)
	f.check(d, reply.Topics[0].ErrorCode, reply.Topics[0].ErrorMessage, want)
	if want == kafka.ErrNone && f.Image().TopicByName(topic.Topic) == nil {
		f.t.Fatalf("topic %s was not created", topic.Topic)
	}
	return reply
}

// grow raises a topic's number of partitions and checks the error code.
func (f *fixture) grow(want kafka.ErrorCode, name string, count int32, assignments ...[]int32) {
	f.t.Helper()
	topic := kmsg.CreatePartitionsRequestTopic{Topic: name, Count: count}
	for _, replicas := range assignments {
		topic.Assignment = append(topic.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: replicas})
	}
	d := f.Handle(f.now, &kmsg.CreatePartitionsRequest{Version: 3, Topics: []kmsg.CreatePartitionsRequestTopic{topic}})
	res := d.Reply.(*kmsg.CreatePartitionsResponse).Topics[0]
	f.check(d, res.ErrorCode, res.ErrorMessage, want)
	if want == kafka.ErrNone && f.Image().TopicByName(name).NumPartitions() != int(count) {
		f.t.Fatalf("topic %s does not have %d partitions", name, count)
	}
}

// The topic configs of tiered storage.
const (
	configTiered          = "remote.storage.enable"
	configDeleteOnDisable = "remote.log.delete.on.disable"
)

// fullTable is a ConfigValidator that also knows the configs of tiered storage and mirror topics.
type fullTable struct{ retentionTable }

func (v fullTable) ValidateTopic(name, value string) error {
	if name == configTiered || name == configDeleteOnDisable || schemaapi.IsProperty(name) || zones.IsProperty(name) || strings.HasPrefix(name, mirrorapi.ConfigPrefix) {
		return nil
	}
	return v.table.ValidateTopic(name, value)
}

func (v fullTable) TopicPolicy(s TopicSettings) TopicPolicy {
	p := v.table.TopicPolicy(s)
	p.Tiered, p.DeleteOnDisable = v.get(s, configTiered, "") == "true", v.get(s, configDeleteOnDisable, "") == "true"
	p.Compact = strings.Contains(v.get(s, "cleanup.policy", ""), "compact")
	return p
}
