package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/connect/sdk"
)

func TestProblems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var status atomic.Value
		opened, fail := make(chan *sdk.Task), make(chan struct{})
		c := &sdk.Connector{Name: "c", Kind: sdk.Sink, OpenSink: func(_ context.Context, given *sdk.Task) (sdk.SinkTask, error) {
			opened <- given
			<-fail
			return nil, errors.New("broken")
		}}
		w := New(Config{Connectors: Connectors{c}}, Edges{
			Life: t.Context(), Clock: sysclock.New(), Logger: slog.New(slog.DiscardHandler), Secrets: &Secrets{},
			Report: func(_ TaskID, state State, trace string) { status.Store(string(state) + " " + trace) },
		})
		id := TaskID{Connector: "a"}
		w.Start(id, map[string]string{"name": "a", "connector.class": "c", "topics": "t", "restart.max": "0"})
		defer w.StopAll()
		task := <-opened
		expect := func(problems int, want string) {
			t.Helper()
			synctest.Wait()
			if got := status.Load().(string); !strings.HasSuffix(got, want) || w.Stats()[id].Problems != problems {
				t.Errorf("%d problems, and the status is %q", w.Stats()[id].Problems, got)
			}
		}
		task.ReportProblem("b", "table b is not\ncaptured")
		w.running[id].report(Running, "")
		expect(1, "RUNNING table b is not captured")
		task.ReportProblem("a", "table a is gone")
		expect(2, "RUNNING table a is gone\ntable b is not captured")
		task.ClearProblem("b")
		task.ClearProblem("unknown")
		expect(1, "RUNNING table a is gone")
		for i := range problemLinesMax + 1 {
			task.ReportProblem(fmt.Sprint(i), "x")
		}
		expect(problemLinesMax+2, "x\nThe worker's log lists 2 more problems.")
		close(fail)
		expect(0, "FAILED broken")
		task.ReportProblem("late", "from a goroutine of the failed task")
		expect(0, "FAILED broken")
	})
}
