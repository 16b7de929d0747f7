package connectors

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// command measures moldau or kcat with the arguments for that system. stdin and stdout may be nil.
func (s *side) command(ctx context.Context, stdin, stdout *os.File, ours, theirs []string) (Result, error) {
	program, args := s.Binary, ours
	if s.system == Peer {
		program, args = kcat, theirs
	}
	cmd := exec.CommandContext(ctx, program, append([]string{"-b", s.BrokerAddr}, args...)...)
	cmd.Env = append(os.Environ(), "XDG_CONFIG_HOME="+s.Dir, "HOME="+s.Dir) // without the user's configuration
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, stdout, &stderr
	return s.measure(func() (cpu, started time.Duration, err error) {
		err = cmd.Run()
		if err != nil {
			return 0, 0, fmt.Errorf("%s: %w: %s", program, err, &stderr)
		}
		cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
		return cpu, cpu, nil
	})
}

// scratch returns the path of a file that is deleted after the job.
func (s *side) scratch() string {
	path := filepath.Join(s.Dir, s.name)
	s.cleanup = append(s.cleanup, func() error { return os.RemoveAll(path) })
	return path
}

func produce(ctx context.Context, s *side) (runner, error) {
	lines := slices.Collect(each(s.next(), order.json))
	path, want, end := s.scratch(), digest(slices.Values(lines)), 0
	run := func(ctx context.Context) (Result, error) {
		input, err := os.Open(path)
		if err != nil {
			return Result{}, err
		}
		defer input.Close()
		r, err := s.command(ctx, input, nil, []string{"produce", s.name}, []string{"-P", "-t", s.name})
		if err != nil {
			return r, err
		}
		values, err := s.read(ctx, s.name, end, s.records)
		end += s.records
		return r, cmp.Or(err, expectEqual(digest(slices.Values(values)), want))
	}
	err := os.WriteFile(path, append(bytes.Join(lines, []byte("\n")), '\n'), 0o600)
	return run, errors.Join(err, s.createTopic(ctx, s.name))
}

func consume(asJSON bool) func(context.Context, *side) (runner, error) {
	return func(ctx context.Context, s *side) (runner, error) {
		ours, theirs := []string{"consume", s.name, "-e"}, []string{"-C", "-t", s.name, "-e", "-q"}
		value := func(line []byte) []byte { return line }
		if asJSON {
			ours, theirs, value = append(ours, "--format", "json"), append(theirs, "-J"), valueOfJSON
		}
		orders, path := s.next(), s.scratch()
		want := digest(each(orders, order.json))
		run := func(ctx context.Context) (Result, error) {
			output, err := os.Create(path)
			if err != nil {
				return Result{}, err
			}
			r, err := s.command(ctx, nil, output, ours, theirs)
			closeErr := output.Close()
			text, readErr := os.ReadFile(path)
			return r, cmp.Or(err, closeErr, readErr, expectEqual(digest(slices.Values(linesOf(text, value))), want))
		}
		err := s.createTopic(ctx, s.name)
		if err != nil {
			return nil, err
		}
		return run, s.write(ctx, each(orders, func(o order) *kgo.Record { return &kgo.Record{Value: o.json()} }))
	}
}

// valueOfJSON returns the value of a record that either program has printed as JSON.
func valueOfJSON(line []byte) []byte {
	var record struct{ Value, Payload string }
	_ = json.Unmarshal(line, &record) // the comparison with the model fails
	return []byte(record.Value + record.Payload)
}
