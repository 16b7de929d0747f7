package fetcher

import (
	"errors"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// TestCorruptRecordsAreFetchedAgain checks that invalid records delay only their own replica and
// leave the session intact, as in Kafka.
func TestCorruptRecordsAreFetchedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, corrupt := newCluster(t, "inner"), raw(t, 20, 1, "x")
		corrupt[len(corrupt)-1] ^= 1
		c.follow(handle(1, 0), 10)
		c.follow(handle(1, 1), 20)
		s := c.session("inner")
		s.wantFetch("session 77/1 0@10 1@20")
		c.takeEvents()
		s.respond(encodeResponse(partitionResponse(1, kafka.ErrNone, corrupt)))
		s.wantFetch("session 77/2")
		if got := c.f.Stats(); got != (Stats{Corrupt: 1, Failed: 1, Partitions: 2}) {
			t.Errorf("during the backoff: %+v", got)
		}
		if events := c.takeEvents(); len(events) != 1 || events[0].(CorruptAnswer).Partition != 1 {
			t.Errorf("events: %v", events)
		}
		c.pass(backoffMin * 5 / 4)
		s.wantFetch("session 77/3 1@20")
		if got := c.f.Stats(); got != (Stats{Corrupt: 1, Partitions: 2}) {
			t.Errorf("after the backoff: %+v", got)
		}
	})
}

// TestPartitionErrors checks that an error starts a backoff only if it belongs to the replica's
// current request on the current connection.
func TestPartitionErrors(t *testing.T) {
	for name, c := range map[string]struct {
		offset    int64 // of the rejected request
		abandoned bool
		want      Stats
	}{
		"current request":      {10, false, Stats{Partitions: 1, Failed: 1}},
		"older request":        {9, false, Stats{Partitions: 1}},
		"abandoned connection": {10, true, Stats{Partitions: 1}},
	} {
		epoch, h := int64(9), handle(1, 0)
		p := linkedPeer(t, &epoch)
		p.connected.Store(true)
		p.applyMove(&shard.Move{Handle: h, Ready: true, Ask: askAt(10)})
		p.fetch()
		m := &response{l: p.link, session: 77, parts: []responsePart{
			{h: handle(1, 1), failed: true, lag: -1}, // a replica that was removed
			{h: h, ask: askAt(c.offset), failed: true, lag: -1},
		}}
		if c.abandoned {
			m.l = &link{p: p}
		}
		m.on(p)
		var got Stats
		if p.addTo(&got); got != c.want || (p.link.outstanding == 1) != c.abandoned {
			t.Errorf("%s: %+v with %d outstanding fetches, want %+v", name, got, p.link.outstanding, c.want)
		}
	}
}

// TestPartitionBackoffGrows checks that a replica's backoff doubles with each consecutive error. A
// successful response and a new request both reset it.
func TestPartitionBackoffGrows(t *testing.T) {
	epoch, h, ask := int64(9), handle(1, 0), askAt(10)
	p := linkedPeer(t, &epoch)
	p.applyMove(&shard.Move{Handle: h, Ready: true, Ask: ask})
	respond := func(failed bool) {
		p.fetch()
		(&response{l: p.link, session: 77, parts: []responsePart{{h: h, ask: ask, failed: failed, lag: -1}}}).on(p)
	}
	wantBackoffs := func(want ...time.Duration) {
		t.Helper()
		for _, d := range want {
			respond(true)
			got := p.resumePaused(time.Hour)
			if got < d || got > d*5/4 {
				t.Fatalf("backoff %v, want %v plus jitter", got, d)
			}
			p.now = p.now.Add(got)
			p.resumePaused(time.Hour)
		}
	}
	wantBackoffs(backoffMin, 2*backoffMin, 4*backoffMin)
	respond(false)
	wantBackoffs(backoffMin, 2*backoffMin)
	respond(true)
	ask.LeaderEpoch++
	if p.applyMove(&shard.Move{Handle: h, Ready: true, Ask: ask}); len(p.due) != 1 {
		t.Fatal("a new leader epoch does not end the backoff")
	}
	wantBackoffs(backoffMin)
}

// meter is a throttle that counts the fetched bytes of each partition.
type meter struct {
	debt
	bytes [3]int
}

func (m *meter) Took(id kafka.TopicPartition, _ int32, bytes int) { m.bytes[id.Partition] += bytes }

// TestResponseStatistics checks that the throttle and the statistics count only complete batches,
// and that the lag is measured from the end of those batches.
func TestResponseStatistics(t *testing.T) {
	epoch, throttle := int64(9), &meter{}
	p := linkedPeer(t, &epoch)
	p.f.cfg.Throttle, p.f.peers = throttle, map[int32]*peer{leaderID: p}
	p.connected.Store(true)
	for i, offset := range []int64{10, 15, 0} {
		p.applyMove(&shard.Move{Handle: handle(1, int32(i)), Ready: true, Ask: askAt(offset)})
	}
	p.fetch()
	first, second := raw(t, 10, 1, "a"), raw(t, 15, 1, "bb")
	parsed, err := parseResponse(p, encodeResponse(
		partitionResponse(0, kafka.ErrNone, slices.Concat(first, first[:30])), partitionResponse(1, kafka.ErrNone, second),
		partitionResponse(2, kafka.ErrNotLeaderOrFollower, nil),
	), p.link.waiting[0].asks...)
	if err != nil {
		t.Fatal(err)
	}
	defer parsed.drop()
	(&response{l: p.link, session: 77, parts: parsed.parts}).on(p)
	want := Stats{BytesIn: uint64(len(first) + len(second)), MaxLag: 9, Failed: 1, Partitions: 3}
	if got := p.f.Stats(); got != want || throttle.bytes != [3]int{len(first), len(second)} {
		t.Errorf("%+v with throttled bytes %v, want %+v", got, throttle.bytes, want)
	}
}

// TestProducerStateInResponse checks that the producer state of an OFFSET_OUT_OF_RANGE response
// reaches the replica, and that a truncated state is rejected.
func TestProducerStateInResponse(t *testing.T) {
	producers := []seglog.ProducerEntry{{ProducerID: 7, Epoch: 1, LastSequence: 4, LastOffset: 1, FirstTxnOffset: -1}}
	parse := func(state []byte) (*responseParser, error) {
		part := partitionResponse(0, kafka.ErrOffsetOutOfRange, nil)
		part.UnknownTags.Set(kafka.TagProducers, state)
		return parseResponse(testPeer(t), encodeResponse(part), sentFetch{h: handle(1, 0)})
	}
	state := seglog.EncodeProducers(producers)
	parsed, err := parse(state)
	if err != nil {
		t.Fatal(err)
	}
	if a := parsed.sends[0].Parts[0].Answer; a.Code != kafka.ErrOffsetOutOfRange || !reflect.DeepEqual(a.Producers, producers) {
		t.Errorf("%+v", a)
	}
	if _, err := parse(state[:len(state)-1]); !errors.Is(err, errMalformed) {
		t.Errorf("truncated state: %v", err)
	}
}
