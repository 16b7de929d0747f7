package sites

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestMirrorKeepsThePrefixOfItsSource(t *testing.T) {
	startingAt := func(offset int64) *contents {
		return &contents{logs: map[string]*partitionLog{"t-0": {start: offset}}}
	}
	if err := startingAt(5).checkStarts(startingAt(5)); err != nil {
		t.Error(err)
	}
	if startingAt(6).checkStarts(startingAt(5)) == nil {
		t.Error("a target without the first record of its source was accepted")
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
