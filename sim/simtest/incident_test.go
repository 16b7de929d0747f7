package simtest_test

import (
	"errors"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/sim/simtest"
)

func TestLostAckStoresTheWrite(t *testing.T) {
	bubbles(t, 3, func(t *testing.T, c *simtest.Cluster) {
		must(t, c.Inject(simtest.LostAck))
		acknowledged, err := connect(t, c, 1, "p").produceUntilError()
		if err != io.EOF {
			t.Errorf("the write failed with %v", err)
		}
		if end, err := connect(t, c, 1, "c").fetch(); err != nil || end != acknowledged+1 {
			t.Errorf("the log ends at %d after %d acknowledgements: %v", end, acknowledged, err)
		}
		finish(t, c)
	})
}

// produceCounter counts the produce requests of a client.
type produceCounter struct{ atomic.Int64 }

func (n *produceCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key == kmsg.Produce.Int16() && err == nil {
		n.Add(1)
	}
}

// A real client retries the stored write, over TCP and in real time. Only idempotence keeps the
// retry out of the log.
func TestLostAckCausesARetry(t *testing.T) {
	for _, idempotent := range []bool{false, true} {
		c := simtest.New(t, simtest.Config{Topics: map[string]int{"t": 1}, Listen: "127.0.0.1:0"})
		var requests produceCounter
		options := []kgo.Opt{kgo.SeedBrokers(c.Addrs()...), kgo.WithHooks(&requests), kgo.ProducerLinger(0), kgo.MetadataMinAge(10 * time.Millisecond)}
		if !idempotent {
			options = append(options, kgo.DisableIdempotentWrite())
		}
		producer, err := kgo.NewClient(options...)
		must(t, err)
		defer producer.Close()
		must(t, c.Inject(simtest.LostAck))
		var last *kgo.Record
		for range 4 {
			last, err = producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).First()
			must(t, err)
		}
		if stored := last.Offset + 1; requests.Load() <= 4 || (stored == 4) != idempotent {
			t.Errorf("idempotent=%v: 4 records took %d requests, and the log has %d records", idempotent, requests.Load(), stored)
		}
	}
}

func TestLeaderKilled(t *testing.T) {
	bubbles(t, 3, func(t *testing.T, c *simtest.Cluster) {
		must(t, c.Inject(simtest.LeaderKilled))
		acknowledged, err := connect(t, c, 1, "p").produceUntilError()
		if err != io.EOF {
			t.Errorf("the write failed with %v", err)
		}
		time.Sleep(2 * time.Second)
		if _, err := c.Dial("tcp", c.Addrs()[0]); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("a dial of the killed broker returned %v", err)
		}
		p := connect(t, c, 2, "p").partition()
		if p.Leader <= 1 || slices.Contains(p.ISR, 1) {
			t.Fatalf("after the kill: %+v", p)
		}
		if offset, err := connect(t, c, p.Leader, "p").produce(); err != nil || offset != acknowledged {
			t.Errorf("the new leader appended at %d after %d acknowledgements: %v", offset, acknowledged, err)
		}
		finish(t, c)
		if p := connect(t, c, 1, "p").partition(); len(p.ISR) != 3 {
			t.Errorf("after the restart: %+v", p)
		}
	})
}

// A consumer that receives all of its input in one response still triggers the incident.
func TestSingleReadTriggers(t *testing.T) {
	bubbles(t, 3, func(t *testing.T, c *simtest.Cluster) {
		consumer := connect(t, c, 1, "c")
		_, err := consumer.produce()
		must(t, err)
		c.Expect("", "done")
		must(t, c.Inject(simtest.LeaderKilled))
		_, _ = consumer.fetch() // the seed determines whether the response arrives
		if _, err := consumer.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the connection ended with %v", err)
		}
		finish(t, c)
	})
}

func TestRollingRestart(t *testing.T) {
	bubbles(t, 3, func(t *testing.T, c *simtest.Cluster) {
		ended := make(chan time.Time, 3)
		for broker := range int32(3) {
			idle := connect(t, c, broker+1, "idle")
			go func() {
				_, _ = idle.Read(make([]byte, 1))
				ended <- time.Now()
			}()
		}
		must(t, c.Inject(simtest.RollingRestart))
		var acknowledged int64
		for producer := connect(t, c, 1, "p"); acknowledged < 3; acknowledged++ {
			if _, err := producer.produce(); err != nil {
				break
			}
		}
		if first, second, third := <-ended, <-ended, <-ended; second.Sub(first) < time.Second || third.Sub(second) < time.Second {
			t.Errorf("the brokers stopped at %v, %v and %v", first, second, third)
		}
		finish(t, c)
		p := connect(t, c, 1, "c").partition()
		if end, err := connect(t, c, p.Leader, "c").fetch(); err != nil || end < acknowledged || len(p.ISR) != 3 || p.LeaderEpoch == 0 {
			t.Errorf("the log ends at %d after %d acknowledgements: %v, %+v", end, acknowledged, err, p)
		}
	})
}

func TestZoneLost(t *testing.T) {
	bubbles(t, 3, func(t *testing.T, c *simtest.Cluster) {
		producer, idle := connect(t, c, 1, "p"), connect(t, c, 1, "idle")
		must(t, c.Inject(simtest.ZoneLost))
		must(t, producer.SetDeadline(time.Now().Add(7*time.Second)))
		acknowledged, err := producer.produceUntilError()
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the write failed with %v instead of a timeout", err)
		}
		must(t, idle.SetDeadline(time.Now().Add(time.Second)))
		if _, err := idle.fetch(); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("another connection failed with %v instead of a timeout", err)
		}
		metadata := send[*kmsg.MetadataResponse](connect(t, c, 2, "p"), 9, &kmsg.MetadataRequest{})
		for _, b := range metadata.Brokers {
			if *b.Rack == "zone-1" || len(metadata.Brokers) != 2 {
				t.Errorf("%d brokers remain, one in %s", len(metadata.Brokers), *b.Rack)
			}
		}
		if offset, err := connect(t, c, connect(t, c, 2, "p").partition().Leader, "p").produce(); err != nil || offset != acknowledged {
			t.Errorf("the new leader appended at %d after %d acknowledgements: %v", offset, acknowledged, err)
		}
		finish(t, c)
	})
}

func TestCoordinatorMoved(t *testing.T) {
	variants := map[error]bool{}
	bubbles(t, 6, func(t *testing.T, c *simtest.Cluster) {
		before, from := coordinator(t, c, "c")
		must(t, before.commit(99))
		must(t, c.Inject(simtest.CoordinatorMoved))
		confirmed, err := untilError(t, func(i int64) error { return before.commit(100 + i) })
		variants[err] = true
		want := 99 + confirmed
		if err == io.EOF { // the unconfirmed commit is stored
			want++
		}
		after, to := coordinator(t, c, "c")
		offsets := send[*kmsg.OffsetFetchResponse](after, 5, &kmsg.OffsetFetchRequest{Group: "g"})
		if got := offsets.Topics[0].Partitions[0].Offset; to == from || got != want {
			t.Errorf("after %v, the coordinator moved from %d to %d and has offset %d, want %d", err, from, to, got, want)
		}
		finish(t, c)
	})
	if len(variants) != 2 || !variants[io.EOF] || !variants[kafka.ErrNotCoordinator] {
		t.Errorf("the commits failed with %v", variants)
	}
}

// trigger injects an incident, and lets the group member "a" read until the incident starts.
func trigger(t *testing.T, c *simtest.Cluster, incident simtest.Incident) {
	t.Helper()
	reader := connect(t, c, 1, "a")
	_, err := reader.produce()
	must(t, err)
	must(t, c.Inject(incident))
	for range 3 {
		_, err = reader.fetch()
		must(t, err)
	}
}

func TestConsumerPaused(t *testing.T) {
	for _, atPausePoint := range []bool{true, false} {
		bubbles(t, 2, func(t *testing.T, c *simtest.Cluster) {
			conn, _ := coordinator(t, c, "a")
			otherConn, _ := coordinator(t, c, "b")
			paused, other := &member{client: conn}, &member{client: otherConn}
			paused.join()
			trigger(t, c, simtest.ConsumerPaused)
			var resumed atomic.Bool
			if atPausePoint {
				go func() {
					c.PausePoint("a")
					resumed.Store(true)
				}()
			}
			time.Sleep(2 * time.Second)
			heartbeat := make(chan error, 1)
			go func() { heartbeat <- paused.heartbeat() }()
			c.PausePoint("b")
			other.join() // returns when the session of the paused member has expired
			if other.peers != 1 || resumed.Load() || len(heartbeat) > 0 {
				t.Errorf("the group has %d members; resumed: %v; heartbeats: %d", other.peers, resumed.Load(), len(heartbeat))
			}
			if err := <-heartbeat; err != kafka.ErrUnknownMemberID {
				t.Errorf("the heartbeat returned %v after the pause", err)
			}
			if log := finish(t, c); resumed.Load() != atPausePoint || strings.Contains(log, "at a pause point") != atPausePoint {
				t.Errorf("resumed: %v\n%s", resumed.Load(), log)
			}
		})
	}
}

func TestRebalanceStorm(t *testing.T) {
	bubbles(t, 3, func(t *testing.T, c *simtest.Cluster) {
		conn, _ := coordinator(t, c, "a")
		m := &member{client: conn}
		m.join()
		trigger(t, c, simtest.RebalanceStorm)
		var sizes []int
		for range 200 {
			time.Sleep(100 * time.Millisecond)
			if m.heartbeat() == kafka.ErrRebalanceInProgress {
				m.join()
				sizes = append(sizes, m.peers)
			}
		}
		if len(sizes) < 8 || !slices.Equal(sizes[:8], []int{2, 1, 2, 1, 2, 1, 2, 1}) || m.peers != 1 {
			t.Errorf("the sizes of the group were %v", sizes)
		}
		finish(t, c)
	})
}

func TestIncidentsRunInOrder(t *testing.T) {
	bubbles(t, 1, func(t *testing.T, c *simtest.Cluster) {
		must(t, errors.Join(c.Inject(simtest.LostAck), c.Inject(simtest.LeaderKilled)))
		for range 2 {
			_, _ = connect(t, c, 1, "p").produceUntilError()
			time.Sleep(time.Second)
		}
		log := finish(t, c)
		if first := strings.Index(log, "lost-ack: ended"); first < 0 || strings.Index(log, "killed broker 1") < first {
			t.Error(log)
		}
	})
}

// Close must end every goroutine of a running incident, or the bubble panics.
func TestCloseDuringIncident(t *testing.T) {
	for _, incident := range []simtest.Incident{simtest.LeaderKilled, simtest.RollingRestart, simtest.ZoneLost, simtest.ConsumerPaused, simtest.RebalanceStorm} {
		bubbles(t, 1, func(t *testing.T, c *simtest.Cluster) {
			conn, _ := coordinator(t, c, "a")
			(&member{client: conn}).join()
			reader := connect(t, c, 1, "a")
			_, err := reader.produce()
			must(t, errors.Join(err, c.Inject(incident)))
			go func() {
				for range 3 {
					_, _ = reader.fetch() // the incident may close the connection
				}
				c.PausePoint("a")
			}()
			time.Sleep(2 * time.Second)
			must(t, c.Close())
			wantError(t, c.Verdict(time.Hour).Err(), "the cluster was closed")
		})
	}
}

func TestSeedDeterminesThePlans(t *testing.T) {
	plans := func(seed uint64) (text string) {
		synctest.Test(t, func(t *testing.T) {
			c := simtest.New(t, simtest.Config{Seed: seed, Logf: func(string, ...any) {}})
			for _, incident := range simtest.Incidents() {
				must(t, c.Inject(incident))
			}
			must(t, c.Close())
			for _, line := range c.Verdict(0).Log {
				_, plan, _ := strings.Cut(line, "plans: ")
				text += plan + "\n"
			}
		})
		return text
	}
	if first, again, other := plans(7), plans(7), plans(8); first != again || first == other {
		t.Errorf("seed 7:\n%s\nseed 7 again:\n%s\nseed 8:\n%s", first, again, other)
	}
}

// The fetch of a share consumer triggers the incident, and the group keeps the order through it.
func TestOrderedQueueSurvivesItsLeader(t *testing.T) {
	peer.Heavy(t)
	c := simtest.New(t, simtest.Config{
		Topics: map[string]int{"t": 1}, Settle: time.Millisecond,
		Groups: map[string]map[string]string{"g": {"moldau.share.order": "key", "share.auto.offset.reset": "earliest"}},
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.Dialer(c.DialContext), kgo.DefaultProduceTopic("t"),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.ShareGroup("g"), kgo.ConsumeTopics("t"))
	must(t, err)
	defer client.Close()
	const jobs = 20
	for job := range jobs {
		c.Expect("alice", strconv.Itoa(job))
		must(t, client.ProduceSync(t.Context(), kgo.KeyStringRecord("alice", strconv.Itoa(job))).FirstErr())
	}
	must(t, c.Inject(simtest.LeaderKilled))
	for done := map[int64]bool{}; len(done) < jobs; {
		for r := range client.PollFetches(t.Context()).RecordsAll() {
			if r.Offset%2 == 0 && r.DeliveryCount() == 1 {
				r.Ack(kgo.AckRelease)
			} else if r.Ack(kgo.AckAccept); !done[r.Offset] {
				done[r.Offset] = true
				c.Report("alice", string(r.Value))
			}
		}
	}
	must(t, c.Verdict(time.Minute).Err())
}
