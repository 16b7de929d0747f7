package controller

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// propose sends a proposal and checks the top-level error code. It returns the result of each root.
func (f *fixture) propose(want kafka.ErrorCode, broker int32, epoch int64, p metarecord.NoOp) []kafka.ErrorCode {
	f.t.Helper()
	req := &kmsg.AlterPartitionRequest{Version: 3, BrokerID: broker, BrokerEpoch: epoch}
	metarecord.SetProposal(req, &p)
	d := f.Handle(f.now, req)
	reply := d.Reply.(*kmsg.AlterPartitionResponse)
	f.check(d, reply.ErrorCode, nil, want)
	codes, _ := metarecord.RootResults(reply)
	return codes
}

// tieredRoot returns a root of orders-0 for the offsets from 10 to 100.
func tieredRoot(sequence int64) metarecord.Root {
	return metarecord.Root{
		TopicID: ordersID, LeaderEpoch: fixtureLeaderEpoch, Sequence: sequence, Generation: 1, Tiered: true,
		Start: 10, End: 100, Manifest: fmt.Sprint("manifest", sequence),
	}
}

// TestProposeEntries checks that entries are committed together, each with its next version.
func TestProposeEntries(t *testing.T) {
	type entries = []metarecord.Entry
	set := func(key string, version int64, value string) metarecord.Entry {
		return metarecord.Entry{Key: key, Version: version, Value: []byte(value)}
	}
	unchanged := []string{"a 1 old"}
	for _, c := range []struct {
		name    string
		entries entries
		want    kafka.ErrorCode
		stored  []string // key, version and value
	}{
		{"change and create", entries{set("a", 2, "new"), set("b", 1, "new")}, kafka.ErrNone, []string{"a 2 new", "b 1 new"}},
		{"same value", entries{set("a", 2, "old")}, kafka.ErrNone, []string{"a 2 old"}},
		{"retry", entries{set("a", 1, "old")}, kafka.ErrNone, unchanged},
		{"remove", entries{{Key: "a", Version: 2, Remove: true}}, kafka.ErrNone, nil},
		{"retry of a removal", entries{{Key: "b", Version: 2, Remove: true}}, kafka.ErrNone, unchanged},
		{"stale removal", entries{{Key: "a", Version: 1, Remove: true}}, kafka.ErrInvalidUpdateVersion, unchanged},
		{"conflict", entries{set("b", 1, "new"), set("a", 1, "new")}, kafka.ErrInvalidUpdateVersion, unchanged},
		{"skipped version", entries{set("a", 3, "new")}, kafka.ErrInvalidUpdateVersion, unchanged},
		{"empty key", entries{set("", 1, "new")}, kafka.ErrInvalidRequest, unchanged},
		{"duplicate key", entries{set("b", 1, "x"), set("b", 1, "y")}, kafka.ErrInvalidRequest, unchanged},
		{"too large", entries{{Key: "b", Version: 1, Value: make([]byte, metarecord.BatchBytesMax)}}, kafka.ErrMessageTooLarge, unchanged},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, &metarecord.NoOp{Entries: entries{set("a", 1, "old")}})
			f.propose(c.want, -1, -1, metarecord.NoOp{Entries: c.entries})
			var stored []string
			for e := range f.Image().Entries("") {
				stored = append(stored, fmt.Sprintf("%s %d %s", e.Key, e.Version, e.Value))
			}
			if !slices.Equal(stored, c.stored) {
				t.Errorf("stored %q, want %q", stored, c.stored)
			}
		})
	}
}

// TestProposeRoot checks rule T1: only the leader in its current epoch changes a root, and only with
// the next sequence number. The start of a root never decreases.
func TestProposeRoot(t *testing.T) {
	type root = metarecord.Root
	with := func(sequence int64, change func(*root)) root {
		r := tieredRoot(sequence)
		change(&r)
		return r
	}
	current := tieredRoot(3)
	for _, c := range []struct {
		name     string
		broker   int32
		proposed root
		want     kafka.ErrorCode
		stored   root
	}{
		{"next sequence", 1, tieredRoot(4), kafka.ErrNone, tieredRoot(4)},
		{"retry", 1, tieredRoot(3), kafka.ErrNone, current},
		{"other manifest", 1, with(3, func(r *root) { r.Manifest = "other" }), kafka.ErrInvalidUpdateVersion, current},
		{"old sequence", 1, tieredRoot(2), kafka.ErrInvalidUpdateVersion, current},
		{"skipped sequence", 1, tieredRoot(5), kafka.ErrInvalidUpdateVersion, current},
		{"follower", 2, tieredRoot(4), kafka.ErrFencedLeaderEpoch, current},
		{"old epoch", 1, with(4, func(r *root) { r.LeaderEpoch-- }), kafka.ErrFencedLeaderEpoch, current},
		{"future epoch", 1, with(4, func(r *root) { r.LeaderEpoch++ }), kafka.ErrFencedLeaderEpoch, current},
		{"unknown topic", 1, with(4, func(r *root) { r.TopicID[0]++ }), kafka.ErrUnknownTopicID, current},
		{"not tiered", 1, with(4, func(r *root) { r.Tiered = false }), kafka.ErrInvalidRequest, current},
		{"upload with an older start", 1, with(4, func(r *root) { r.Start = 0 }), kafka.ErrNone, tieredRoot(4)},
		{"raise the start", 1, with(0, func(r *root) { r.Start = 150 }), kafka.ErrNone, with(3, func(r *root) { r.Start = 150 })},
		{"lower the start", 1, with(0, func(r *root) { r.Start = 9 }), kafka.ErrNone, current},
		{"start of another generation", 1, with(0, func(r *root) { r.Start, r.Generation = 50, 2 }), kafka.ErrInvalidUpdateVersion, current},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, slices.Concat(ordersTopic(healthyPartition()), ordersConfigs(configTiered+"=true"), []metarecord.Record{rootRecord(&current)})...)
			codes := f.propose(kafka.ErrNone, c.broker, fixtureBrokerEpoch, metarecord.NoOp{Roots: []root{c.proposed}})
			if !slices.Equal(codes, []kafka.ErrorCode{c.want}) {
				t.Errorf("got %v, want %s", codes, c.want.Name())
			}
			if got := *f.orders(0).Root; !reflect.DeepEqual(got, c.stored) {
				t.Errorf("stored %+v, want %+v", got, c.stored)
			}
		})
	}
}

// TestProposeFirstRoots checks that a first root needs a tiered topic and a current broker epoch,
// and that each root of a proposal has its own result.
func TestProposeFirstRoots(t *testing.T) {
	second := tieredRoot(1)
	second.PartitionID = 1
	p := metarecord.NoOp{Roots: []metarecord.Root{tieredRoot(1), tieredRoot(1), second}}
	topic := ordersTopic(healthyPartition(), healthyPartition())

	f := newFixture(t, topic...)
	if codes := f.propose(kafka.ErrNone, 1, fixtureBrokerEpoch, p); slices.Contains(codes, kafka.ErrNone) || f.orders(0).Root != nil {
		t.Errorf("a topic without tiered storage accepted a root: %v", codes)
	}

	f = newFixture(t, append(topic, ordersConfigs(configTiered+"=true")...)...)
	f.propose(kafka.ErrStaleBrokerEpoch, 1, fixtureBrokerEpoch-1, p)
	f.propose(kafka.ErrStaleBrokerEpoch, 9, fixtureBrokerEpoch, p)
	want := []kafka.ErrorCode{kafka.ErrNone, kafka.ErrInvalidRequest, kafka.ErrNone}
	if codes := f.propose(kafka.ErrNone, 1, fixtureBrokerEpoch, p); !slices.Equal(codes, want) || f.orders(0).Root == nil || f.orders(1).Root == nil {
		t.Errorf("got %v, want %v and two roots", codes, want)
	}
}
