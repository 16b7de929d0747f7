package streams_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/streams"
)

func valueCounter() *streams.Builder {
	b := streams.New("app")
	streams.GroupBy(streams.From(b, "in", text{}, text{}), func(_, v string) string { return v }).Count("n").To("out")
	return b
}

func TestStateWithoutOffsetsStops(t *testing.T) {
	for _, atLeastOnce := range []bool{false, true} {
		deploy(t, func(d *deployment) {
			d.config.AtLeastOnce = atLeastOnce
			adm := kadm.NewClient(d.cl)
			d.send("a", time.Now())
			d.must(d.run(valueCounter()))
			deleted, err := adm.DeleteGroup(d.t.Context(), "app")
			d.must(errors.Join(err, deleted.Err))
			err = d.run(valueCounter())
			if !errors.Is(err, streams.ErrNoOffsets) {
				d.t.Fatalf("a start without offsets gives %v", err)
			}
			ends, err := adm.ListEndOffsets(d.t.Context(), "in", "app-n-repartition")
			d.must(err)
			d.must(adm.CommitAllOffsets(d.t.Context(), "app", ends.Offsets()))
			d.send("b", time.Now())
			d.must(d.run(valueCounter()))
			expect(d.t, fmt.Sprint(d.results()), "[a b]")
		})
	}
}

func TestDeletedInputStops(t *testing.T) {
	deploy(t, func(d *deployment) {
		deleteUntil := func(offset int64) {
			starts := kadm.Offsets{}
			starts.AddOffset("in", 0, offset, -1)
			deleted, err := kadm.NewClient(d.cl).DeleteRecords(d.t.Context(), starts)
			d.must(errors.Join(err, deleted.Error()))
		}
		d.send("before the first start", time.Now())
		deleteUntil(1)
		d.send("a", time.Now())
		d.must(d.run(valueCounter()))
		d.send("lost", time.Now())
		deleteUntil(3)
		got, _ := errors.AsType[streams.Deleted](d.run(valueCounter()))
		want := streams.Deleted{Topic: "in", From: 2, To: 3}
		if got != want {
			d.t.Errorf("the start reports %#v", got)
		}
		d.send("b", time.Now())
		var skipped []streams.Deleted
		d.config.OnDeleted = func(x streams.Deleted) { skipped = append(skipped, x) }
		d.must(d.run(valueCounter()))
		expect(d.t, fmt.Sprint(d.results(), skipped), fmt.Sprint([]string{"a", "b"}, []streams.Deleted{want}))
	})
}
