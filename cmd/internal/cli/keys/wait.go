package keys

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/base/sleep"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/protocol/encryption"
)

const (
	pollInterval = 50 * time.Millisecond
	// progressInterval is the time between two progress lines.
	progressInterval = time.Second
)

func (s *session) pause(d time.Duration) error {
	if err := sleep.For(s.ctx, d); err != nil {
		return fmt.Errorf("interrupted; the brokers continue: %w", err)
	}
	return nil
}

// status returns the status from the broker that executes this command's changes.
func (s *session) status() (encryption.Status, error) { return call(s, s.brokers[0].Status) }

// await polls the status until done accepts it.
func (s *session) await(what string, done func(*encryption.Status) bool) (encryption.Status, error) {
	for began := time.Now(); ; {
		status, err := s.status()
		if err != nil || done(&status) {
			return status, err
		}
		reasons := strings.Join(status.Waiting, "; ")
		if waited := time.Since(began); waited > s.a.Timeout {
			return status, fmt.Errorf("%s is not complete, so keep all master keys: %s. The cluster continues; see 'moldau keys status'", what, reasons)
		} else if waited > progressInterval {
			s.progress("waiting: %s", reasons)
		}
		if err := s.pause(pollInterval); err != nil {
			return status, err
		}
	}
}

func complete(s *encryption.Status) bool { return len(s.Waiting) == 0 }

// pollLogs returns the state of each broker's logs, and whether any broker is scanning or
// rewriting. If scan is set, it starts scans.
func (s *session) pollLogs(scan bool) (all map[int32]encryption.Logs, running bool, err error) {
	all = map[int32]encryption.Logs{}
	for _, b := range s.brokers {
		if all[b.ID], err = call(s, func(ctx context.Context) (encryption.Logs, error) { return b.Logs(ctx, scan) }); err != nil {
			return nil, false, fmt.Errorf("broker %d: %w", b.ID, err)
		}
		running = running || all[b.ID].Running
	}
	return all, running, nil
}

// awaitLogs calls pollLogs until the scans or rewrites end.
func (s *session) awaitLogs(activity string, scan bool) (map[int32]encryption.Logs, error) {
	for shown := time.Now(); ; scan = false {
		all, running, err := s.pollLogs(scan)
		if err != nil || !running {
			return all, err
		}
		if time.Since(shown) > progressInterval {
			var done, total int64
			for _, logs := range all {
				done, total = done+logs.DoneBytes, total+logs.TotalBytes
			}
			s.progress("%s: %s of %s", activity, clikit.FormatSize(done), clikit.FormatSize(total))
			shown = time.Now()
		}
		if err := s.pause(pollInterval); err != nil {
			return nil, err
		}
	}
}
