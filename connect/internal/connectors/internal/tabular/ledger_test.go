package tabular

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

func TestLedger(t *testing.T) {
	route := Route{Table: "t", From: sdk.TopicPartition{Topic: "a"}}
	at := func(next int64) Mark { return Mark{Route: route, Position: Position{Next: next}} }
	for name, test := range map[string]struct {
		idle     time.Duration
		observed []Mark
		stored   Mark // the result of a lookup
		loss     string
		fatal    bool
	}{
		"progress":                {observed: []Mark{at(5), at(6), at(7)}},
		"restore":                 {observed: []Mark{at(3)}, loss: "returned to offset 3", fatal: true},
		"restore between writes":  {observed: []Mark{at(6), at(8), at(7), at(9)}, loss: "returned to offset 7", fatal: true},
		"dropped table":           {observed: []Mark{at(0), at(6)}, loss: "dropped or replaced"},
		"idle route, busy task":   {idle: time.Hour, stored: at(4), loss: "returned to offset 4", fatal: true},
		"expired position":        {idle: 48 * time.Hour, stored: at(0)},
		"another creation time":   {observed: []Mark{{Route: route, Created: "1"}}, loss: "dropped or replaced"},
		"no lookup unless needed": {stored: at(1)},
	} {
		now := time.Unix(1e9, 0)
		l := &Ledger{Task: &sdk.Task{Now: func() time.Time { return now }}, Lifetime: 24 * time.Hour}
		l.Lookup = func(context.Context, []Mark) error {
			l.Observe(test.stored)
			return nil
		}
		receipts := []sdk.Receipt{{From: route.From}}
		l.Observe(at(5))
		err := l.Verify(t.Context(), receipts)
		now = now.Add(test.idle)
		for _, m := range test.observed {
			l.Observe(m)
		}
		err2 := l.Verify(t.Context(), receipts)
		r := receipts[0]
		if err != nil || err2 != nil || r.Fatal != test.fatal || !strings.Contains(r.Loss, test.loss) || test.loss == "" && r.Loss != "" {
			t.Errorf("%s: got %+v, %v, %v", name, r, err, err2)
		}
	}
}
