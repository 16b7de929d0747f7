package streams_test

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/streams"
)

// rejects checks that a version is rejected with a difference, and creates no topic.
func (d *deployment) rejects(b *streams.Builder, difference string) {
	d.t.Helper()
	before := d.topics()
	err := d.run(b)
	if !errors.Is(err, streams.ErrTopology) || !strings.Contains(err.Error(), difference) {
		d.t.Errorf("Run returned %v, want %q", err, difference)
	}
	if after := d.topics(); !slices.Equal(after, before) {
		d.t.Errorf("the rejected version changed the topics from %q to %q", before, after)
	}
}

func statelessVersion() *streams.Builder {
	b := streams.New("app")
	streams.From(b, "in", text{}, text{}).To("out")
	return b
}

// storingVersion keeps values of type V in the store r.
func storingVersion[V any]() *streams.Builder {
	b := streams.New("app")
	valuesOfType[V](b).Group().Reduce("r", func(a, _ V) V { return a }).To("out")
	return b
}

func valuesOfType[V any](b *streams.Builder) streams.Stream[string, V] {
	streams.Use(b, streams.JSON[V]{})
	return streams.MapValues(streams.From(b, "in", text{}, text{}), func(string) (v V) { return v })
}

type (
	withSum   struct{ Sum int }
	withTotal struct{ Total int }
	withBoth  struct{ Sum, Total int }
)

func TestFirstStoreOverProcessedInputIsRejected(t *testing.T) {
	deploy(t, func(d *deployment) {
		d.send("a", time.Now())
		before := d.topics()
		d.must(d.run(statelessVersion()))
		if after := d.topics(); !slices.Equal(after, before) {
			d.t.Errorf("a stateless application changed the topics from %q to %q", before, after)
		}
		d.rejects(storingVersion[withSum](), `list "r" in Config.NewStores`)
		d.config.NewStores = []string{"r"}
		d.must(d.run(storingVersion[withSum]()))
		d.must(d.run(statelessVersion()))
		d.rejects(storingVersion[withSum](), "the store r has missed records")
	})
}

func TestResetApplicationStartsAtTheChosenOffset(t *testing.T) {
	deploy(t, func(d *deployment) {
		d.send("a", time.Now())
		d.send("b", time.Now())
		d.must(d.run(storingVersion[withSum]()))
		d.results()
		adm := kadm.NewClient(d.cl)
		_, err := adm.DeleteTopics(d.t.Context(), "app-r-changelog", "app-__topology-changelog")
		d.must(err)
		d.must(adm.CommitAllOffsets(d.t.Context(), "app", kadm.Offsets{"in": {0: {Topic: "in", At: 1}}}))
		var log strings.Builder
		d.config.Logger = slog.New(slog.NewTextHandler(&log, nil))
		d.must(d.run(storingVersion[withTotal]()))
		expect(d.t, strings.Join(d.results(), " "), "b")
		if !strings.Contains(log.String(), "the store starts empty") {
			d.t.Errorf("the log has no warning:\n%s", &log)
		}
	})
}

func TestLostFieldOfAStoreIsRejected(t *testing.T) {
	deploy(t, func(d *deployment) {
		d.send("a", time.Now())
		d.config.SkipTopologyCheck = true // as in version 0.5.0
		d.must(d.run(storingVersion[withSum]()))
		d.config.SkipTopologyCheck = false
		d.must(d.run(storingVersion[withSum]()))
		d.rejects(storingVersion[withTotal](), `the store r holds the fields ["r.Sum"]`)
		d.must(d.run(storingVersion[withBoth]()))
		d.rejects(storingVersion[withSum](), `["r.Total"]`)
		d.config.DroppedFields = []string{"r.Sum"}
		d.must(d.run(storingVersion[withTotal]()))
		d.config.DroppedFields = nil
		d.must(d.run(storingVersion[withTotal]()))
	})
}

func repartitioningVersion[V any]() *streams.Builder {
	b := streams.New("app")
	valuesOfType[V](b).Repartition("p", 0).To("out")
	return b
}

func TestLostFieldOfAnUnprocessedRecordIsRejected(t *testing.T) {
	deploy(t, func(d *deployment) {
		d.send("a", time.Now())
		d.must(d.run(repartitioningVersion[withSum]()))
		d.must(d.run(repartitioningVersion[withTotal]()))
		waiting := &kgo.Record{Topic: "app-p-repartition", Key: []byte("b"), Value: []byte(`{"Total":1}`)}
		d.must(d.cl.ProduceSync(d.t.Context(), waiting).FirstErr())
		d.rejects(repartitioningVersion[withSum](), `["app-p-repartition.Total"]`)
	})
}
