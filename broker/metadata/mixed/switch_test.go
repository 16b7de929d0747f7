package mixed

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

func imageAt(t *testing.T, offset int64, records ...metarecord.Record) *metaimage.Image {
	loader := metaimage.NewLoader("cluster")
	for _, r := range records {
		err := loader.Add(r)
		if err != nil {
			t.Fatal(err)
		}
	}
	return loader.Image(offset, 1)
}

func TestBrokerRejectsAnOlderImport(t *testing.T) {
	entry := metaimage.New("").SwitchRecord(metaimage.Switch{Stage: metaimage.Switched, Offset: 10})
	next := imageAt(t, 50, entry)
	if CheckSuccessor(imageAt(t, 9), next) != nil || CheckSuccessor(imageAt(t, 10), next) == nil {
		t.Error("the import must have exactly the records below its offset")
	}
	if CheckSuccessor(imageAt(t, 9), imageAt(t, 50)) == nil {
		t.Error("the broker follows controllers that know nothing of the switch")
	}
}

func TestUnsettledPartitionPreventsSwitch(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*metarecord.Partition)
		settled bool
	}{
		"all brokers have stopped": {func(p *metarecord.Partition) { p.EligibleLeaderReplicas = []int32{1} }, true},
		"no replica is complete":   {func(*metarecord.Partition) {}, false},
		"the leader may be held": {func(p *metarecord.Partition) {
			p.ISR, p.LeaderRecoveryState = []int32{1}, metaimage.Recovering
		}, false},
	} {
		p := metarecord.NewPartition()
		p.TopicID, p.PartitionID, p.Replicas = kafka.UUID{1}, 0, []int32{1, 2}
		c.change(p)
		problems := SwitchProblems(imageAt(t, 1, &metarecord.Topic{Name: "t", TopicID: p.TopicID}, p))
		if strings.Contains(strings.Join(problems, ""), "t-0") == c.settled {
			t.Errorf("%s: %q", name, problems)
		}
	}
}
