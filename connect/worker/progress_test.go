package worker

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/connect/sdk"
)

func TestStalledCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var trace atomic.Value
		w := New(Config{}, Edges{Clock: sysclock.New(), Report: func(_ TaskID, _ State, text string) { trace.Store(text) }})
		plan, _ := NewPlan(Connectors{{Name: "c", Kind: sdk.Source}}, nil, map[string]string{"name": "a", "connector.class": "c"})
		task, err := (&run{Worker: w, log: slog.New(slog.DiscardHandler)}).newTask(plan)
		if err != nil {
			t.Fatal(err)
		}
		w.running[task.id] = task.run
		task.opened()
		defer task.watchWrites(t.Context())()
		expect := func(want string) {
			t.Helper()
			synctest.Wait()
			if got := trace.Load().(string); !strings.Contains(got, want) || (got == "") != (want == "") || w.Stats()[task.id].Stalled != (want != "") {
				t.Errorf("the status is %q, want %q", got, want)
			}
		}
		polling := context.WithValue(t.Context(), pollKey{}, true)
		done := task.calling("polling")
		task.given.Sleep(polling, time.Hour) // a poll interval
		expect("")
		task.given.Sleep(t.Context(), 2*stallTime) // another goroutine of a blocked task
		expect("makes no progress: it has been polling for more than 1m0s")
		done()
		time.Sleep(retryReportTime) // virtual time
		expect("")

		done = task.calling("polling")
		for range 100 {
			task.given.Retrying(errors.New("refused"))
			task.given.Sleep(polling, time.Second)
		}
		expect("makes no progress")
		done()
		task.rejoins.Store(rejoinsMax)
		time.Sleep(retryReportTime) // virtual time
		expect("keeps losing its partitions")
	})
}
