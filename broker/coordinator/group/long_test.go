package group

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/classic"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/storage/batch"
)

// TestLongestNames checks that names of the maximum length survive a load, including in the one
// outcome that must always fit.
func TestLongestNames(t *testing.T) {
	cfg := testConfig()
	w := newWorld(cfg)
	w.limit(coord.BatchBytesMin)
	long := strings.Repeat("n", core.StringMax)
	r := kmsg.NewPtrJoinGroupRequest()
	r.Version, r.Group, r.InstanceID, r.ProtocolType = 9, long, nil, "p"
	r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = 10_000, 10_000
	r.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "x"}}
	var id string
	w.onReply = func(reply coord.Reply) {
		if resp, ok := reply.Response.(*kmsg.JoinGroupResponse); ok {
			id = resp.MemberID
		}
	}
	w.send(strings.Repeat("c", 40_000), r)
	if len(id) != core.StringMax {
		t.Fatalf("member id of %d bytes", len(id))
	}
	again := *r
	again.MemberID = id
	w.send("c", &again)
	s := kmsg.NewPtrSyncGroupRequest()
	s.Version, s.Group, s.MemberID, s.Generation = 4, long, id, 1
	w.send("c", s)
	if got := w.m().Counts().Groups[Stable]; got != 1 {
		t.Fatalf("%d stable groups:\n%.200s", got, stateText(w.m()))
	}
	before := stateText(w.m())
	w.load()
	if stateText(w.m()) != before {
		t.Fatal("loaded state differs")
	}
	w.pass(cfg.OffsetsRetentionCheckInterval + cfg.SessionTimeoutMax)
	if n := len(w.m().groups); n != 0 || w.rt.State() != coord.Active {
		t.Fatalf("%d groups left, %s: %v", n, w.rt.State(), w.rt.Err())
	}
}

// TestPendingIsBounded checks that the number of unused member IDs is limited.
func TestPendingIsBounded(t *testing.T) {
	w := newWorld(testConfig())
	refused := 0
	w.onReply = func(reply coord.Reply) {
		if reply.Response.(*kmsg.JoinGroupResponse).MemberID == "" {
			refused++
		}
	}
	for range classic.PendingMembersMax + 5 {
		must(w.command("join session=10000"))
	}
	if n := classicGroup(w.m(), "g").Pending(); n != classic.PendingMembersMax || refused != 5 {
		t.Fatalf("%d IDs issued, %d rejected", n, refused)
	}
	w.pass(w.cfg.SessionTimeoutMin * 2)
	if n := classicGroup(w.m(), "g").Pending(); n != 0 || w.m().step.Timers.Len() > 1 {
		t.Fatalf("%d ids left, %d timers", n, w.m().step.Timers.Len())
	}
}

// TestCompressionMakesRoom checks that an assignment and a commit are accepted if they exceed
// max.message.bytes only before compression.
func TestCompressionMakesRoom(t *testing.T) {
	for codec, stable := range map[batch.Codec]int{batch.CodecNone: 0, batch.CodecGzip: 1} {
		cfg := testConfig()
		cfg.Compression = codec
		w := newWorld(cfg)
		w.limit(2000)
		must(w.command("join v=3"))
		must(w.command("sync m=c#1 assign=c#1:" + strings.Repeat("x", 2000)))
		if got := w.m().Counts().Groups[Stable]; got != stable {
			t.Errorf("%s: %d stable groups", codec, got)
		}
		must(w.command("commit g=h offsets=t:0:1 metadata-bytes=2000"))
		if got := w.m().Counts().Offsets; got != stable {
			t.Errorf("%s: %d offsets", codec, got)
		}
		if w.rt.State() != coord.Active {
			t.Errorf("%s: %v", codec, w.rt.Err())
		}
	}
}
