package roundtrip

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// worker is a Connect cluster with one worker.
type worker struct {
	*process
	binary, brokers, name, address, logFile string
	flushMs                                 int // offset.flush.interval.ms
}

// requestTime is how long the worker may take to start, or to accept a configuration.
const requestTime = 2 * time.Minute

func newWorker(t *testing.T, binary, brokers, name string, flushMs int) *worker {
	return &worker{binary: binary, brokers: brokers, name: name, flushMs: flushMs, address: ports.Address(t), logFile: filepath.Join(t.TempDir(), "log")}
}

func (w *worker) start(ctx context.Context) (err error) {
	args := []string{"connect", "--listen", w.address, "--brokers", w.brokers}
	for _, property := range []string{
		"group.id=" + w.name, "config.storage.topic=configs-" + w.name, "offset.storage.topic=offsets-" + w.name, "status.storage.topic=status-" + w.name,
		"offset.storage.partitions=1", "status.storage.partitions=1", fmt.Sprint("offset.flush.interval.ms=", w.flushMs), "session.timeout.ms=6000", "heartbeat.interval.ms=1000",
	} {
		args = append(args, "--set", property)
	}
	w.process, err = start(w.binary, w.logFile, args...)
	if err != nil {
		return err
	}
	return w.insist(ctx, http.MethodGet, "/connectors", nil)
}

// failure returns an error if the worker has exited.
func (w *worker) failure() error { return wait.Expect(!w.exited(), "the worker has exited") }

func (w *worker) request(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+w.address+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
	}
	return text, err
}

// insist repeats a request until it succeeds. The worker or a server may be starting.
func (w *worker) insist(ctx context.Context, method, path string, body []byte) error {
	return wait.Every(requestTime, 200*time.Millisecond, func() error {
		if err := w.failure(); err != nil {
			return wait.Abort(err)
		}
		_, err := w.request(ctx, method, path, body)
		return err
	})
}

func (w *worker) configure(ctx context.Context, role string, properties map[string]string) error {
	body, err := json.Marshal(properties)
	if err != nil {
		return err
	}
	return w.insist(ctx, http.MethodPut, "/connectors/"+w.name+"-"+role+"/config", body)
}

// messages returns the texts with which the status of the connectors describes failures and problems.
func (w *worker) messages(ctx context.Context) []string {
	var status any
	text, err := w.request(ctx, http.MethodGet, "/connectors?expand=status", nil)
	if err != nil || json.Unmarshal(text, &status) != nil { // an unavailable status names nothing
		return nil
	}
	return appendTexts(nil, status)
}

// appendTexts appends the strings of a status, except for those that a healthy connector has too.
func appendTexts(texts []string, value any) []string {
	switch value := value.(type) {
	case string:
		return append(texts, strings.Split(value, "\n")...) // a trace has one line for each problem
	case []any:
		for _, inner := range value {
			texts = appendTexts(texts, inner)
		}
	case map[string]any:
		for key, inner := range value { //det:ok any text may match
			if !slices.Contains([]string{"name", "type", "state", "worker_id", "version"}, key) {
				texts = appendTexts(texts, inner)
			}
		}
	}
	return texts
}
