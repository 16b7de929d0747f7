package dataflow

import (
	"encoding/json"
	"fmt"
	"testing"
)

const minuteMs = 60_000

func TestSinksThatDoNotDeliver(t *testing.T) {
	ago := func(minutes int64) []point { return []point{{T: (60 - minutes) * minuteMs, V: 1}} }
	type series = map[string][]point
	for name, c := range map[string]struct {
		history series
		lag     *Lag
		want    string
	}{
		"healthy":         {series{"records_per_second": ago(0)}, &Lag{}, "ok running 0"},
		"dead letters":    {series{"dead_letters_per_second": ago(1)}, &Lag{}, "warning rejects records 0"},
		"dropped":         {series{"dropped_per_second": ago(1)}, &Lag{}, "warning rejects records 0"},
		"idle since then": {series{"dead_letters_per_second": ago(20)}, &Lag{}, "warning rejects records 0"},
		"recovered":       {series{"dropped_per_second": ago(20), "records_per_second": ago(9)}, nil, "ok running 9"},
		"retrying":        {series{"retries_per_second": ago(0)}, &Lag{Records: 7}, "warning retrying 7"},
		"stuck":           {nil, &Lag{Records: 7, StalledMs: 2 * minuteMs}, "warning stuck 7"},
		"never committed": {nil, nil, "ok running 9"},
		"unknown lag":     {nil, &Lag{Records: -1}, "unknown progress unknown -1"},
	} {
		f := &Facts{Topics: map[string]Topic{"in": {Records: 9}}, AllTopics: true, AllGroups: true}
		f.nowMs = 60 * minuteMs
		sink := running("s", "sink", map[string]string{"topics": "in", deadLetterProperty: "unused"})
		sink.history.Series = c.history
		f.connectors = []connector{sink}
		if c.lag != nil {
			f.Groups = []Group{{Name: "connect-s", inputs: []string{"in"}, Lags: map[string]*Lag{"in": c.lag}}}
		}
		g := Build(f)
		n := g.nodes["connector:s"]
		got := fmt.Sprint(n.Health, " ", n.State, " ", n.Lag.Records)
		if got != c.want || g.nodes[TopicID("unused")] != nil {
			t.Errorf("%s: got %s, want %s without a dead letter topic", name, got, c.want)
		}
	}
}

func TestOldErrorsOfQueries(t *testing.T) {
	for _, c := range []struct {
		processed, ageMinutes int
		want                  string
	}{{100, 1, "warning 2 errors"}, {100, 10, "ok running"}, {2, 10, "warning rejects records"}} {
		f := &Facts{nowMs: 60 * minuteMs}
		err := json.Unmarshal(fmt.Appendf(nil, `{"queries":[{"id":"q","state":"RUNNING","errors":[{"timestamp":%d}],
			"stats":{"processingErrors":2,"processedRecords":%d}}]}`,
			(60-c.ageMinutes)*minuteMs, c.processed), &f.catalog)
		n := Build(f).nodes["query:q"]
		if err != nil || string(n.Health)+" "+n.State != c.want {
			t.Errorf("%+v: got %+v (%v)", c, n, err)
		}
	}
}
