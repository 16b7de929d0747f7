package streams_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/protocol/streamsinfo"
	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

// deployment runs versions of one application in virtual time.
type deployment struct {
	t      *testing.T
	config streams.Config
	cl     *kgo.Client // consumes the topic out
}

func deploy(t *testing.T, test func(d *deployment)) {
	synctest.Test(t, func(t *testing.T) {
		cluster, dialer := virtualCluster(t, "in", "other", "out")
		config := streams.Config{Brokers: cluster.ListenAddrs(), Client: []kgo.Opt{dialer}, IdleEvery: time.Second}
		test(&deployment{t, config, virtualClient(t, cluster, dialer, "out")})
	})
}

func (d *deployment) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *deployment) send(key string, at time.Time) {
	d.t.Helper()
	r := &kgo.Record{Topic: "in", Key: []byte(key), Value: []byte(key), Timestamp: at}
	d.must(d.cl.ProduceSync(d.t.Context(), r).FirstErr())
}

// run runs a version until it has processed its input, and returns the error of Run.
func (d *deployment) run(b *streams.Builder) error {
	ctx, cancel := context.WithTimeout(d.t.Context(), 15*time.Second)
	defer cancel()
	return newApp(d.t, b, d.config).Run(ctx)
}

func (d *deployment) topics() []string {
	details, err := kadm.NewClient(d.cl).ListTopics(d.t.Context())
	d.must(err)
	return details.Names()
}

// results returns the keys that the topic out has received since the last call.
func (d *deployment) results() (keys []string) {
	ctx, cancel := context.WithTimeout(d.t.Context(), 10*time.Second)
	defer cancel()
	for ctx.Err() == nil {
		d.cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { keys = append(keys, string(r.Key)) })
	}
	return keys
}

// countIn adds windows of each size to an application. Their names are w, x and so on.
func countIn(b *streams.Builder, sizes ...time.Duration) *streams.Builder {
	in := streams.From(b, "in", text{}, text{})
	for i, size := range sizes {
		finalCounts(in, string(rune('w'+i)), size).To("out")
	}
	return b
}

func TestChangedTopologyIsCheckedAfterAFullStop(t *testing.T) {
	deploy(t, func(d *deployment) {
		version := func(sizes ...time.Duration) *streams.Builder { return countIn(streams.New("app"), sizes...) }
		d.send("a", at(0))
		d.must(d.run(version(time.Minute)))
		d.rejects(version(5*time.Minute), "windows of 1m0s")
		d.rejects(version(time.Minute, time.Hour), `list "x" in Config.NewStores`)
		d.config.NewStores = []string{"x"}
		d.must(d.run(version(time.Minute, time.Hour)))
		d.must(d.run(version(time.Minute)))
		d.rejects(version(time.Minute, time.Hour), "the store x has missed records")
		_, err := kadm.NewClient(d.cl).DeleteTopics(d.t.Context(), "app-w-changelog", "app-x-changelog")
		d.must(err)
		d.must(d.run(version(5*time.Minute, time.Hour)))
	})
}

func TestRemovedRepartitionTopicMustBeProcessed(t *testing.T) {
	deploy(t, func(d *deployment) {
		version := func(name string) *streams.Builder {
			b := streams.New("app")
			streams.From(b, "in", text{}, text{}).Repartition(name, 0).To("out")
			return b
		}
		d.send("a", at(0))
		d.must(d.run(version("first")))
		d.must(d.run(version("second")))
		waiting := &kgo.Record{Topic: "app-second-repartition", Key: []byte("b"), Value: []byte("b")}
		d.must(d.cl.ProduceSync(d.t.Context(), waiting).FirstErr())
		if err := d.run(version("third")); !errors.Is(err, streams.ErrTopology) {
			t.Errorf("Run returned %v", err)
		}
	})
}

func TestWatermarksCannotBeRemovedFromAWaitingJoin(t *testing.T) {
	deploy(t, func(d *deployment) {
		join := func(b *streams.Builder) *streams.Builder {
			lookUp(streams.From(b, "in", text{}, text{}), streams.From(b, "other", text{}, text{})).To("out")
			return b
		}
		d.send("a", at(0))
		d.must(d.run(join(streams.New("app").WithoutWatermarks())))
		d.must(d.run(join(streams.New("app"))))
		if err := d.run(join(streams.New("app").WithoutWatermarks())); !errors.Is(err, streams.ErrTopology) {
			t.Errorf("Run returned %v", err)
		}
	})
}

func TestSwitchToWatermarksWaitsForOldInstances(t *testing.T) {
	deploy(t, func(d *deployment) {
		d.config.SkipTopologyCheck = true
		old := newApp(t, countIn(streams.New("app").WithoutWatermarks(), time.Minute), d.config)
		old.ForgetRevision()
		d.config.SkipTopologyCheck = false
		stop := start(d.t, old)
		d.send("a", at(0))
		d.results()
		before, err := d.topics(), d.run(countIn(streams.New("app"), time.Minute))
		namesStep := err != nil && strings.Contains(err.Error(), "stop all such instances")
		if !namesStep || !slices.Equal(d.topics(), before) {
			t.Errorf("Run returned %v, and the topics are %q", err, d.topics())
		}
		stop()
		d.send("b", at(60))
		d.must(d.run(countIn(streams.New("app"), time.Minute)))
		expect(t, strings.Join(d.results(), " "), "a")
	})
}

func TestTimeInTheFutureIsRewound(t *testing.T) {
	deploy(t, func(d *deployment) {
		d.config.FutureMax = -1 // as in version 0.5.0
		d.send("wrong", time.Now().AddDate(1, 0, 0))
		d.send("lost", time.Now())
		d.must(d.run(countIn(streams.New("app"), time.Minute)))
		d.config.FutureMax = 0
		d.send("counted", time.Now().Add(2*time.Minute))
		d.send("last", time.Now().Add(4*time.Minute))
		d.must(d.run(countIn(streams.New("app"), time.Minute)))
		expect(t, strings.Join(d.results(), " "), "counted")
		committed, err := kadm.NewClient(d.cl).FetchOffsets(d.t.Context(), "app")
		d.must(err)
		if metadata := committed["in"][0].Metadata; !streamsinfo.IsPermanent(metadata) {
			t.Errorf("the offset with the metadata %q can expire", metadata)
		}
	})
}

func TestRecordFromTheFutureAdvancesNoTime(t *testing.T) {
	const year = 365 * 24 * 3600
	extract := func(_, v string) time.Time { return at(map[string]int{"wrong": year, "last": 120}[v]) }
	for name, c := range map[string]struct{ watermarks, extracted bool }{
		"timestamps": {watermarks: true}, "extracted times": {true, true}, "without watermarks": {},
	} {
		t.Run(name, func(t *testing.T) {
			b := streams.New("app")
			if !c.watermarks {
				b.WithoutWatermarks()
			}
			in := streams.From(b, "in", text{}, text{})
			if c.extracted {
				in = in.ExtractTimestamp(extract)
			}
			finalCounts(byValue(in), "w", time.Minute).To("out")
			streams.From(b, "other", text{}, text{}).To("copy")
			clock := streamstest.WallClock(at(0), time.Hour)
			d := streamstest.New(t, build(t, b), clock, streamstest.OnLate(toDeadLetters))
			for _, v := range []string{"a", "wrong", "a", "last"} {
				streamstest.Input(d, "in", text{}, text{}).Send(v, v, extract(v, v))
			}
			streamstest.Input(d, "other", text{}, text{}).Send("k", "v", at(year))
			expect(t, show(streamstest.Output(d, "out", text{}, number{}).Read()), "a=2@0")
			letters := streamstest.Output(d, "dead-letters", text{}, text{}).Read()
			if len(letters) != 1 || letters[0].Key != "wrong" || d.Stats().Late != 1 {
				t.Errorf("%d records are late, and the dead letters are %s", d.Stats().Late, show(letters))
			}
			if copied := streamstest.Output(d, "copy", text{}, text{}).Read(); len(copied) != 1 {
				t.Errorf("a topic that feeds no clock gave %s", show(copied))
			}
		})
	}
}

func keyedBy[K any](key func(string) K) *streams.Builder {
	b := streams.New("app")
	streams.Use(b, streams.JSON[K]{})
	streams.GroupBy(streams.From(b, "in", text{}, text{}), func(k, _ string) K { return key(k) }).Count("n").To("out")
	return b
}

func TestChangedKeyTypeIsRejected(t *testing.T) {
	type first struct{ ID string }
	type renamed struct {
		Name string `json:"ID"`
	}
	type extended struct{ ID, Region string }
	deploy(t, func(d *deployment) {
		d.send("a", time.Now())
		d.must(d.run(keyedBy(func(k string) first { return first{k} })))
		d.must(d.run(keyedBy(func(k string) renamed { return renamed{k} })))
		err := d.run(keyedBy(func(k string) extended { return extended{ID: k} }))
		if !errors.Is(err, streams.ErrTopology) {
			t.Errorf("a key with another field gives %v", err)
		}
	})
}
