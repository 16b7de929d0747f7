package broker_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/vfs"
)

// After the first batch, followers get each one without a request, and the high watermark after the last.
func TestLeaderStreamsToFollowersInSync(t *testing.T) {
	tr := newTrio(t, 1)
	c := tr.client(0)
	tr.append(c, 0, "a")
	first := tr.members[1].fetcher.Stats().BytesIn
	for range 20 {
		tr.append(c, 0, "a")
	}
	for _, m := range tr.members[1:] {
		tr.read(m.id, 0, 21)
		if s := m.fetcher.Stats(); s.BytesIn != 21*first || s.Streamed != 20*first {
			t.Errorf("broker %d: %d of %d bytes were streamed, in batches of %d", m.id, s.Streamed, s.BytesIn, first)
		}
	}
}

// A follower whose write fails in a stream requests the records again, and then gets a new stream.
func TestStreamResumesAfterAFullDisk(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1)
	c, follower := tr.client(0), tr.members[2]
	var want []string
	add := func(n int) {
		for range n {
			want = append(want, fmt.Sprintf("%d=v", tr.append(c, 0, "v")))
		}
	}
	add(3)
	follower.faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpWrite}, Pattern: "*.log", Nth: 1, Err: vfs.ErrNoSpace})
	add(3)
	tr.awaitISR()
	for streamed := follower.fetcher.Stats().Streamed; follower.fetcher.Stats().Streamed == streamed; {
		add(1)
	}
	if got := tr.read(2, 0, len(want)); !slices.Equal(got, want) {
		t.Errorf("the follower has %q", got)
	}
}
