package streams_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/streams"
)

// TestLayouts pins the strings that instances compare. With different wording, a new release could
// not run alongside the previous release.
func TestLayouts(t *testing.T) {
	type order struct{ Pieces int }
	b := streams.New("app")
	in := streams.From(b, "in", text{}, streams.JSON[*order]{})
	other := streams.From(b, "other", text{}, shaky{})
	streams.GroupBy(other, func(_, v string) int32 { return int32(len(v)) }).Count("count")
	in.Sort("sort", time.Second).ToTable("table")
	streams.CountWindows(in.Group().Windowed(streams.Hopping(time.Hour, time.Minute).Grace(time.Second)), "hop")
	streams.CountWindows(in.Group().Windowed(streams.Sessions(time.Minute)), "visit")
	streams.ReduceWindows(other.Group().Windowed(streams.Sliding(time.Second)), "slide", func(a, _ string) string { return a })
	streams.JoinStreams(in, other, "join", streams.Within(time.Second), streams.Inner(func(*order, string) bool { return true }))
	app, err := streams.NewApp(build(t, b), streams.Config{Brokers: []string{"unused:9092"}})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"app-count-repartition":      "keys Int32, values custom string",
		"app-count-changelog":        "Count, keys Int32, values Int64",
		"app-sort-changelog":         "Sort, keys String, values JSON object",
		"app-table-changelog":        "ToTable, keys String, values JSON object",
		"app-hop-changelog":          "CountWindows, windows of 1h0m0s every 1m0s, keys windowed String, values Int64",
		"app-visit-changelog":        "CountWindows, sessions with a gap of 1m0s, keys windowed String, values Int64",
		"app-slide-changelog":        "ReduceWindows, sliding windows of 1s, keys windowed String, values custom string",
		"app-slide-buffer-changelog": "ReduceWindows, keys String, values custom string",
		"app-join-left-changelog":    "JoinStreams, keys String, values JSON object",
		"app-join-right-changelog":   "JoinStreams, keys String, values custom string",
	}
	expect(t, sortedText(app.Layouts()), sortedText(want))
}

// TestOtherLayouts starts instances alongside a running instance. All have the same topics and
// stores.
func TestOtherLayouts(t *testing.T) {
	t.Parallel()
	id := fmt.Sprint("layouts-", time.Now().UnixNano())
	seeds := brokers(t, 6, id+"-in")
	instance := func(filtered bool, w streams.Windows) *streams.App {
		b := streams.New(id)
		in := streams.From(b, id+"-in", text{}, text{})
		if filtered {
			in = in.Filter(func(_, v string) bool { return v != "" })
		}
		streams.CountWindows(in.Group().Windowed(w), "windows")
		config := streams.Config{Brokers: seeds, SkipTopologyCheck: true} // so that only the group compares
		app, err := streams.NewApp(build(t, b), config)
		if err != nil {
			t.Fatal(err)
		}
		return app
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	runs := func(app *streams.App) {
		t.Helper()
		start(t, app)
		for app.Status().State != "running" {
			select {
			case <-ctx.Done():
				t.Fatal("the instance never gets a task")
			case <-time.After(5 * time.Millisecond):
			}
		}
	}
	runs(instance(false, streams.Tumbling(time.Minute)))
	err := instance(false, streams.Tumbling(time.Hour)).Run(ctx)
	for _, want := range []string{"another topology", "windows of 1m0s", "windows of 1h0m0s", "a different application id"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Fatalf("with other windows, Run returned %v, which does not contain %q", err, want)
		}
	}
	runs(instance(true, streams.Tumbling(time.Minute).Grace(time.Second)))
	earlier := instance(false, streams.Tumbling(time.Minute))
	earlier.ForgetLayouts()
	runs(earlier)
}
