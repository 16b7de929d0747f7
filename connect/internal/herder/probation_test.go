package herder

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/service"
)

func TestTasksOfACrashingWorkerAreNotRunning(t *testing.T) {
	lasting := service.Probation{Cause: "it crashes", UntilMs: time.Now().Add(time.Hour).UnixMilli()}
	herderAt := func(url string, p service.Probation) *Herder {
		return &Herder{Config: Config{URL: url, Probation: p}, Store: NewStore(nil), Clock: sysclock.New()}
	}
	crashing, earlier := herderAt("http://a:1", lasting), herderAt("http://a:1", service.Probation{})
	recovered := herderAt("http://a:1", service.Probation{Cause: "it crashed", UntilMs: 1})
	other := herderAt("http://b:1", service.Probation{})
	for name, c := range map[string]struct {
		writer, reader *Herder
		written, want  worker.State
	}{
		"on another worker":              {crashing, other, worker.Running, worker.Restarting},
		"from the process that crashed":  {earlier, crashing, worker.Running, worker.Restarting},
		"a failed task":                  {crashing, crashing, worker.Failed, worker.Failed},
		"the task of a healthy worker":   {other, crashing, worker.Running, worker.Running},
		"after the end of the probation": {recovered, other, worker.Running, worker.Running},
	} {
		id := worker.TaskID{Connector: "c"}
		value, _ := json.Marshal(c.writer.status(c.written, ""))
		c.reader.Store = NewStore(nil)
		c.reader.TakeStatus([]byte("status-task-"+id.String()), value, 0)
		if got := c.reader.TaskStatus(id).State; got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
		c.reader.TakeStatus([]byte("status-connector-c"), value, 0)
		if got := c.reader.ConnectorStatus("c").State; got != c.want {
			t.Errorf("%s: the connector is %s, want %s", name, got, c.want)
		}
	}
}
