package statetopic

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
)

// health receives the reasons why a service is not ready.
type health chan string

func (h health) Ready() {}

func (h health) Unready(why string) {
	select {
	case h <- why:
	default:
	}
}

// start runs the reader until it has read one record, and returns the result of Run.
func (f *fixture) start() <-chan error {
	f.prepare()
	ended := make(chan error, 1)
	go func() { ended <- f.Run(f.ctx) }()
	f.must(f.Await(f.ctx, f.write(0, "a=1")))
	return ended
}

func (f *fixture) expectReplaced(errs ...error) {
	f.t.Helper()
	for i, err := range errs {
		if !errors.Is(err, ErrReplaced) {
			f.t.Errorf("error %d is %v, want ErrReplaced", i, err)
		}
	}
}

func TestRecreatedTopic(t *testing.T) {
	reasons := make(health, 1)
	f := newFixture(t, func(f *fixture, c *Config) { c.Health, c.Rebuilder = reasons, f })
	ended := f.start()
	_, err := kadm.NewClient(f.producer).DeleteTopic(f.ctx, topic)
	f.must(err)
	select {
	case why := <-reasons:
		if !strings.Contains(why, "was deleted") {
			t.Errorf("the reason is %q", why)
		}
	case <-f.ctx.Done():
		t.Fatal("the service stays ready without its topic")
	}
	f.must(f.cluster.CreateTopic(topic, 1, nil)) // fails if the reader has created the topic
	f.expectReplaced(<-ended, f.Await(f.ctx, Offsets{0: 1}), f.Await(f.ctx, Offsets{0: 2}), f.CatchUp(f.ctx, nil), f.Barrier(f.ctx, nil))
}

func TestTruncatedTopic(t *testing.T) {
	f := newFixture(t, nil)
	lost := kgo.FetchPartition{Err: &kgo.ErrDataLoss{Topic: topic, ConsumedTo: 2, ResetTo: 1}}
	f.handleErrors(f.ctx, kgo.Fetches{{Topics: []kgo.FetchTopic{{Topic: topic, Partitions: []kgo.FetchPartition{lost}}}}})
	f.expectReplaced(f.Run(f.ctx))
}

// A writer can reach the new log before the reader has noticed it.
func TestBarrierAtAnOffsetThatWasRead(t *testing.T) {
	f := newFixture(t, nil)
	ended := f.start()
	f.expectReplaced(f.Barrier(f.ctx, func(context.Context) (Offsets, error) { return Offsets{0: 1}, nil }), <-ended)
}

func TestUnreadRecordsWereDeleted(t *testing.T) {
	f := newFixture(t, nil)
	for _, offset := range []int64{3, 5} {
		record := &kgo.Record{Key: []byte("a"), Value: []byte{'0' + byte(offset)}, Offset: offset}
		f.read(kgo.FetchTopicPartition{FetchPartition: kgo.FetchPartition{LogStartOffset: offset, Records: []*kgo.Record{record}}})
	}
	f.expectState(map[string]string{"a": "3"})
	f.expectReplaced(f.Run(f.ctx))
}

func TestStreak(t *testing.T) {
	var s streak
	for _, step := range [][2]time.Duration{{5, 0}, {15, 10}, {25, 20}, {45, 0}, {46, 1}} {
		got := s.extend(clock.Mono(0).Add(step[0] * time.Second))
		if got != step[1]*time.Second {
			t.Errorf("at %d s, the streak is %s", step[0], got)
		}
	}
}
