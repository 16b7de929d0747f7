package mixed

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/batch"
)

// imageWith returns the metadata of a supported cluster with further records. Topic t has a replica on broker 1.
func imageWith(t *testing.T, more ...metarecord.Record) *metaimage.Image {
	var records []metarecord.Record
	for _, f := range Features() {
		records = append(records, &metarecord.FeatureLevel{Name: f.Name, FeatureLevel: f.Min})
	}
	id := kafka.UUID{1}
	records = append(records, &metarecord.Topic{Name: "t", TopicID: id},
		&metarecord.Partition{TopicID: id, Replicas: []int32{1}})
	img, _, err := metaimage.New("cluster").Apply(append(records, more...), 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	return img
}

func TestProblems(t *testing.T) {
	level := func(name string, level int16) metarecord.Record {
		return &metarecord.FeatureLevel{Name: name, FeatureLevel: level}
	}
	tiered := &metarecord.Config{ResourceType: int8(metaimage.ResourceTopic), ResourceName: "t",
		Name: "remote.storage.enable", Value: new(" TRUE")}
	newer := &metarecord.RegisterBroker{BrokerID: 7,
		Features: []metarecord.BrokerFeature{{Name: "metadata.version", MaxSupportedVersion: 34}}}
	for _, c := range []struct {
		record metarecord.Record
		node   int32
		want   string
		stops  bool // a member too
	}{
		{&metarecord.NoOp{}, 1, "", false},
		{level("metadata.version", 29), 1, "older than Kafka 4.3", true},
		{level("metadata.version", 34), 1, "unknown level 34", true},
		{level("future.version", 1), 1, "future.version has the unknown level 1", true},
		{level("transaction.version", 1), 1, "--feature transaction.version=2", true},
		{&metarecord.RegisterController{ControllerID: 1}, 1, "node 1 is a controller", true},
		{tiered, 1, "move its replicas", true},
		{tiered, 2, "use a mirror", false},
		{newer, 1, "broker 7 runs a release after Kafka 4.4", false},
	} {
		img, set := imageWith(t, c.record), &config.Broker{NodeID: c.node}
		got := strings.Join(JoinProblems(img, set), "; ")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: the problems are %q, want %q", c.record, got, c.want)
		}
		if stops := Reject(Problems(img, set)) != nil; stops != c.stops {
			t.Errorf("%+v: a member stops: %t", c.record, stops)
		}
	}
}

func TestPluginsAreNamed(t *testing.T) {
	got := PluginProblems(map[string]string{AuthorizerProperty: "com.example.Ranger",
		PrincipalProperty: "com.example.Names"}, &config.Broker{})
	if len(got) != 3 || !strings.Contains(got[0], "com.example.Ranger") ||
		!strings.Contains(got[1], "com.example.Names") || got[2] != NoAuthorizer {
		t.Errorf("the problems are %q", got)
	}
}

func TestUnknownBrokerIsNotKafka(t *testing.T) {
	moldau := &metarecord.RegisterBroker{BrokerID: 2,
		Features: []metarecord.BrokerFeature{{Name: metaimage.FeatureLevels, MaxSupportedVersion: 5}}}
	if got := KafkaBrokers(imageWith(t, &metarecord.RegisterBroker{BrokerID: 1}, moldau),
		[]int32{1, 2, 3}); !slices.Equal(got, []int32{1}) {
		t.Errorf("Kafka's brokers are %v", got)
	}
}

func TestReservedDirectories(t *testing.T) {
	r := &metarecord.PartitionChange{Directories: []kafka.UUID{{}, {15: 1}, {15: 2}, {1, 15: 1}}}
	Translate(r)
	if want := []kafka.UUID{kafka.DirUnassigned, kafka.DirUnassigned, kafka.DirLost,
		{1, 15: 1}}; !slices.Equal(r.Directories, want) {
		t.Errorf("the directories are %v, want %v", r.Directories, want)
	}
}

func TestPreviousBrokerEpoch(t *testing.T) {
	one := []metarecord.PartitionEnd{{}}
	for _, c := range []struct {
		stopped []int64
		proof   metarecord.Proof
		want    int64
	}{
		{[]int64{7, 7}, metarecord.Proof{Ends: one}, 7},
		{[]int64{7, -1}, metarecord.Proof{}, -1},
		{[]int64{7, 3}, metarecord.Proof{}, -1},
		{[]int64{7}, metarecord.Proof{Damaged: one}, -1},
		{[]int64{7}, metarecord.Proof{Doubtful: one}, -1},
	} {
		if got := PreviousBrokerEpoch(c.stopped, &c.proof); got != c.want {
			t.Errorf("%+v: the epoch is %d", c, got)
		}
	}
}

// batchOf returns a batch with one record at first, which is extended to last.
func batchOf(t *testing.T, first, last int64, epoch int32) []byte {
	builder := batch.NewBuilder(batch.BuilderOptions{BaseOffset: first, LeaderEpoch: epoch})
	if err := builder.Append(batch.NewRecord{Value: []byte("v")}); err != nil {
		t.Fatal(err)
	}
	b, err := builder.Build(nil)
	if err != nil {
		t.Fatal(err)
	}
	batch.Extend(b, last)
	return b
}

// describe lists the offsets, the epoch and the number of records of each whole batch.
func describe(b []byte) (text string) {
	for {
		h, whole, rest, err := batch.Next(b)
		if err != nil || batch.CheckCRC(whole) != nil {
			return strings.TrimSpace(text)
		}
		text += fmt.Sprintf("%d-%d/e%d/%d ", h.BaseOffset, h.LastOffset(), h.LeaderEpoch, h.Count)
		b = rest
	}
}

func TestCloseGaps(t *testing.T) {
	const far = 3 << 30
	near := slices.Concat(batchOf(t, 5, 5, 1), batchOf(t, 6, 6, 1), batchOf(t, 9, 9, 2))
	for _, c := range []struct {
		records []byte
		next    int64
		want    string
	}{
		{near[:len(near)-1], 5, ""},
		{near, 3, "3-4/e1/0 5-5/e1/1 6-6/e1/1 7-8/e2/0 9-9/e2/1"},
		{batchOf(t, far, far, 1), 0, "0-1073741823/e1/0"},
		{slices.Concat(batchOf(t, 0, 0, 1), batchOf(t, far, far, 1)), 0, "0-0/e1/1"},
	} {
		if got := describe(CloseGaps(c.records, c.next)); got != c.want {
			t.Errorf("%s from %d becomes %q, want %q", describe(c.records), c.next, got, c.want)
		}
	}
}

func TestOpenGaps(t *testing.T) {
	filler := func(first, end int64) []byte { return appendEmpty(nil, first, end, 3) }
	ofProducer := func(b []byte) []byte {
		const producerIDAt = 43
		copy(b[producerIDAt:], make([]byte, 8))
		h, _, _, _ := batch.Next(b)
		batch.Extend(b, h.LastOffset()) // computes the checksum
		return b
	}
	log := func() []byte {
		return slices.Concat(filler(0, 5), batchOf(t, 5, 9, 3), ofProducer(filler(10, 12)), ofProducer(filler(12, 14)),
			batchOf(t, 14, 14, 3), filler(15, 20))
	}
	isLast := func(h batch.Header) bool { return h.LastOffset() == 13 }
	for _, c := range []struct {
		records     []byte
		offset, end int64
		want        string
	}{
		{log(), 0, 30, "5-5/e3/1 12-13/e3/0 14-14/e3/1"},
		{log()[batch.HeaderSize:], 6, 30, "12-13/e3/0 14-14/e3/1"},
		{filler(15, 20), 15, 30, ""},
		{filler(15, 20), 17, 20, "17-19/e3/0"},
		{batchOf(t, 5, 9, 3), 5, 10, "5-9/e3/1"},
		{ofProducer(batchOf(t, 5, 13, 3)), 5, 30, "5-13/e3/1"},
		{ofProducer(batchOf(t, 5, 12, 3)), 5, 30, "5-5/e3/1"},
	} {
		before := describe(c.records)
		opened, _, err := OpenGaps(c.records, Fetch{Offset: c.offset, End: c.end, IsLast: isLast})
		if err != nil || describe(opened) != c.want {
			t.Errorf("%s from %d to %d: %q and %v, want %q", before, c.offset, c.end, describe(opened), err, c.want)
		}
	}
	corrupt := batchOf(t, 5, 9, 3)
	corrupt[len(corrupt)-1] ^= 1
	_, _, err := OpenGaps(corrupt, Fetch{Offset: 6, End: 30})
	if err == nil {
		t.Error("a corrupt batch has become a gap")
	}
}
