package streams_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

func TestTombstoneKeepsTheWatermarkInEventTime(t *testing.T) {
	b := streams.New("app").UseWatermarks(streams.Watermarks{})
	s := streams.From(b, "in", text{}, text{}).ExtractTimestamp(func(_, v string) time.Time {
		ms, _ := strconv.ParseInt(v, 10, 64)
		return time.UnixMilli(ms)
	})
	finalCounts(s, "counts", time.Second).To("counts")
	s.To("out")
	d := streamstest.New(t, build(t, b))
	in, written := streamstest.Input(d, "in", text{}, text{}), time.UnixMilli(9_000_000)
	for _, value := range [][]byte{[]byte("100"), nil, []byte("200")} {
		in.SendBytes([]byte("a"), value, written)
	}
	if late := d.Stats().Late; late > 0 {
		t.Errorf("%d records were late", late)
	}
	if got := streamstest.Output(d, "out", text{}, text{}).Read(); len(got) != 3 || got[1].Time.UnixMilli() != 100 {
		t.Errorf("got %v, want a tombstone at 100 ms between two records", got)
	}
}
