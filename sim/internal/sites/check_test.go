package sites

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/sim/internal/records"
)

func TestMirrorMissesOnlyDeletedAndSupersededRecords(t *testing.T) {
	// site has a record for each letter, which is its key.
	site := func(keys string, compacted bool) *contents {
		l := &partitionLog{stable: 3, end: 3, compacted: compacted, all: map[int64]*kgo.Record{}}
		for offset, key := range keys {
			if key != '-' {
				l.all[int64(offset)] = &kgo.Record{Offset: int64(offset), Key: []byte{byte(key)}}
			}
		}
		l.visible = l.all
		return &contents{logs: map[string]*partitionLog{"t-0": l}}
	}
	for _, c := range []struct {
		target           string
		deleted          int64
		compacted, valid bool
	}{{"-ba", 0, false, false}, {"-ba", 1, false, true}, {"-ba", 0, true, true}, {"a-a", 0, true, false}} {
		err := site(c.target, c.compacted).checkPrefix(site("aba", c.compacted), map[string]int64{"t-0": 3}, map[string]int64{"t-0": c.deleted}, false)
		if (err == nil) != c.valid {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// A failover aborts the open transactions, so the target can compact beyond the source's last stable offset.
func TestTargetMayCompactAboveTheStableOffsetOfItsSource(t *testing.T) {
	for key, valid := range map[string]bool{"a": true, "b": false} {
		old, later := &kgo.Record{Key: []byte("a")}, &kgo.Record{Offset: 2, Key: []byte(key)}
		source := &partitionLog{stable: 1, end: 3, all: map[int64]*kgo.Record{0: old, 2: later}, visible: map[int64]*kgo.Record{0: old}}
		kept := map[int64]*kgo.Record{2: later}
		target := &contents{logs: map[string]*partitionLog{"t-0": {stable: 4, end: 4, compacted: true, all: kept, visible: kept}}}
		err := target.checkPrefix(&contents{logs: map[string]*partitionLog{"t-0": source}}, map[string]int64{"t-0": 3}, nil, false)
		if (err == nil) != valid {
			t.Errorf("a later record with the key %s: %v", key, err)
		}
	}
}

func TestOnlyATransactionThatIsOpenAtAFailoverMayBeMissing(t *testing.T) {
	raw, err := new(records.Writer).Write(&records.Batch{ProducerID: 7, Transactional: true, Records: []records.Record{{Key: []byte("k")}}})
	if err != nil {
		t.Fatal(err)
	}
	written, _, err := mirroring.Decode(&kmsg.FetchResponseTopicPartition{RecordBatches: raw}, "t", 0, false)
	if err != nil {
		t.Fatal(err)
	}
	all := map[int64]*kgo.Record{0: written[0]}
	source := &partitionLog{stable: 2, end: 2, all: all, visible: all, markers: []*kgo.Record{{Offset: 1, ProducerID: 7}}}
	target := &contents{logs: map[string]*partitionLog{"t-0": {stable: 3, end: 3, compacted: true}}}
	for end, valid := range map[int64]bool{1: true, 2: false} {
		err = target.checkPrefix(&contents{logs: map[string]*partitionLog{"t-0": source}}, map[string]int64{"t-0": end}, nil, false)
		if (err == nil) != valid {
			t.Errorf("a failover at offset %d: %v", end, err)
		}
	}
}

func TestAPromotionOmitsNoMarker(t *testing.T) {
	site := func(end int64) *contents {
		return &contents{logs: map[string]*partitionLog{"t-0": {stable: end, end: end}}}
	}
	if site(1).checkPrefix(site(2), map[string]int64{"t-0": 1}, nil, true) == nil {
		t.Error("the source may be longer than the promoted log")
	}
}

func TestRecordsWithDifferentHeadersDiffer(t *testing.T) {
	with := func(value string) *kgo.Record {
		return &kgo.Record{Headers: []kgo.RecordHeader{{Key: "h", Value: []byte(value)}}}
	}
	if !equal(with("a"), with("a")) || equal(with("a"), with("b")) {
		t.Error("the headers do not determine the result")
	}
}
