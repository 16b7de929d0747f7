package connectors

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/moldau/moldau/bench/proc"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// request calls the REST API of the worker for the connector of s.
func (s *side) request(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	url := "http://" + s.Workers[s.system].HTTP + "/connectors/" + s.name + path
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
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
	if response.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("%s %s: %s: %s", method, url, response.Status, text)
	}
	return text, err
}

// start creates the connector, which is deleted after the job. Both systems get the same configuration.
func (s *side) start(ctx context.Context, config map[string]string) error {
	body, _ := json.Marshal(config) // strings cannot fail
	err := s.Workers[s.system].Await(2*time.Minute, 10*pollEvery, func() error {
		_, err := s.request(ctx, http.MethodPut, "/config", body)
		return err
	})
	if err != nil {
		return err
	}
	s.cleanup = append(s.cleanup, func() error {
		_, err := s.request(context.WithoutCancel(ctx), http.MethodDelete, "", nil)
		return err
	})
	return s.awaitState(ctx, "RUNNING")
}

// state returns the state of the task, and an error if it has failed.
func (s *side) state(ctx context.Context) (string, error) {
	text, _ := s.request(ctx, http.MethodGet, "/status", nil) // a new connector has no status
	var status struct {
		Tasks []struct{ State, Trace string }
	}
	if json.Unmarshal(text, &status) != nil || len(status.Tasks) == 0 {
		return "", nil
	}
	task := status.Tasks[0]
	if task.State == "FAILED" {
		return "", fmt.Errorf("the task has failed: %.2000s", task.Trace)
	}
	return task.State, nil
}

func (s *side) awaitState(ctx context.Context, want string) error {
	return s.await(ctx, func() error {
		state, _ := s.state(ctx) // await reports a failure
		return wait.Expect(state == want, "the task is %s instead of %s", state, want)
	})
}

// await polls until a condition holds. It seldom asks for the task's state, because that costs the worker CPU time.
func (s *side) await(ctx context.Context, condition func() error) error {
	const checkEvery = 10 * time.Second
	checked := time.Now()
	return s.Workers[s.system].Await(runTimeout, pollEvery, func() error {
		failure := ctx.Err()
		if failure == nil && time.Since(checked) > checkEvery {
			_, failure = s.state(ctx)
			checked = time.Now()
		}
		if failure != nil {
			return wait.Abort(failure)
		}
		return condition()
	})
}

// measureWorker measures the worker while work runs.
func (s *side) measureWorker(work func() error) (Result, error) {
	return s.measure(func() (cpu, _ time.Duration, err error) {
		pid := s.Workers[s.system].PID
		before, beforeErr := proc.Real().WithoutCompilers(pid)
		err = work()
		after, afterErr := proc.Real().WithoutCompilers(pid)
		return after - before, 0, errors.Join(err, beforeErr, afterErr)
	})
}

// drain fills the topic while the sink is paused, and then measures the sink until done succeeds.
func (s *side) drain(ctx context.Context, fill, done func() error) (Result, error) {
	_, err := s.request(ctx, http.MethodPut, "/pause", nil)
	if err == nil {
		err = s.awaitState(ctx, "PAUSED")
	}
	if err == nil {
		err = fill()
	}
	if err != nil {
		return Result{}, err
	}
	return s.measureWorker(func() error {
		_, err := s.request(ctx, http.MethodPut, "/resume", nil)
		if err != nil {
			return err
		}
		return s.await(ctx, done)
	})
}
