package sites

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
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

func TestRecordsWithDifferentHeadersDiffer(t *testing.T) {
	with := func(value string) *kgo.Record {
		return &kgo.Record{Headers: []kgo.RecordHeader{{Key: "h", Value: []byte(value)}}}
	}
	if !equal(with("a"), with("a")) || equal(with("a"), with("b")) {
		t.Error("the headers do not determine the result")
	}
}
