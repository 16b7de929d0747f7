package backup

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// view is the part of the coordinator's state that requests and metrics use.
type view struct {
	listed        bool             // the restore points in the store are known
	newest, whole *backupapi.Point // of those, or nil
	missing       []string
	uploadedBytes int64

	// attempted is the sequence number of the latest attempt that has begun.
	attempted int64
	// wanted is the sequence number that a client waits for, and full is set until an attempt at
	// the full copy that a client has requested begins.
	wanted int64
	full   bool
	// requested is set until the attempt after a client's request begins.
	requested bool

	// verifiedMs is the time of the last verification, and verifyProblem is its error.
	verifiedMs    int64
	verifyProblem string
	// roundProblem is the error of the last check of the master key and of older restore points.
	roundProblem string

	problem  string
	failures uint64
}

func (v *view) setPoints(points []backupapi.Point) {
	v.listed, v.newest, v.whole = true, nil, nil
	if n := len(points); n > 0 {
		v.newest = new(points[n-1])
		if whole, ok := backupapi.NewestWhole(points, v.newest.Sequence); ok {
			v.whole = &whole
		}
	}
}

// update calls change, which must not block, with the view.
func (s *Service) update(change func(*view)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.view)
}

// begin records that an attempt at a cut begins. It reports whether a client has requested a full
// copy, or any cut.
func (s *Service) begin(sequence int64) (full, requested bool) {
	s.update(func(v *view) {
		full, requested = v.full, v.requested
		v.attempted, v.full, v.requested = sequence, false, false
		select {
		case <-s.asked:
		default:
		}
	})
	return full, requested
}

// request records a client's request for a cut after the given one, and returns the sequence number
// that serves it.
func (s *Service) request(full bool, newest int64) (wanted int64) {
	s.update(func(v *view) {
		if v.newest != nil { // it may have finished since the caller read the metadata
			newest = max(newest, v.newest.Sequence)
		}
		wanted = max(v.attempted, newest) + 1
		v.wanted, v.full, v.requested = wanted, v.full || full, true
		select {
		case s.asked <- struct{}{}:
		default:
		}
	})
	return wanted
}

// finished records and logs the outcome of a cut. It reports whether a client waits for another.
func (s *Service) finished(err error) (wanted bool) {
	if errors.Is(err, errNotCoordinator) {
		return false
	}
	var before, problem string
	if err != nil {
		problem = err.Error()
	}
	partial := errors.As(err, new(partialError))
	logs := false
	s.update(func(v *view) {
		before, v.problem, v.uploadedBytes = v.problem, problem, 0
		if err != nil && !partial {
			v.failures++
		} else {
			v.attempted = 0
		}
		wanted = v.wanted > 0 && (v.newest == nil || v.newest.Sequence < v.wanted)
		logs = before == "" || !partial && v.failures%failuresPerEvent == 0
	})
	switch {
	case err == nil && before != "":
		s.cfg.Events.Emit(Resumed{})
	case err != nil && logs:
		s.cfg.Events.Emit(Failed{Err: err})
	}
	return wanted
}

// failuresPerEvent is the number of consecutive failures after which the cause is logged again.
const failuresPerEvent = 60

// verified tells the coordinator that a user's verification has passed. Version 0.5.0 ignores it.
type verified struct {
	Passed bool `json:"passed"`
}

// noteVerification records the verification that the body of an opStatus may report.
func (s *Service) noteVerification(body []byte) {
	var report verified
	if json.Unmarshal(body, &report) == nil && report.Passed {
		now, _ := s.wall()
		s.update(func(v *view) { v.verifiedMs = now })
	}
}

// status returns the coordinator's status. If now is not nil, it also starts a cut.
func (s *Service) status(now *backupapi.Now) (status backupapi.Status, err error) {
	r := s.rules()
	state, err := catalog.StateOf(r.img)
	switch {
	case err != nil:
		return status, err
	case !r.policy.Enabled:
		return status, ErrDisabled
	case coordinatorOf(r.img) != s.cfg.NodeID:
		return status, errNotCoordinator
	}
	_, enabledBy := catalog.PolicyOf(r.img)
	found := damageOf(r.img)
	s.update(func(v *view) {
		status = backupapi.Status{
			Enabled: true, Coordinator: s.cfg.NodeID, IntervalMs: r.policy.IntervalMs, RetentionMs: r.policy.RetentionMs, EnabledBy: enabledBy,
			AgeMs: -1, VerifiedMs: v.verifiedMs, VerifyError: cmp.Or(v.verifyProblem, v.roundProblem, found.Problem),
			Newest: v.newest, NewestWhole: v.whole, Missing: v.missing, UploadedBytes: v.uploadedBytes, Error: v.problem, Failures: v.failures,
		}
		if !v.listed && state.Whole.Sequence > 0 {
			status.Newest, status.NewestWhole = &state.Newest, &state.Whole
		}
	})
	status.Restoring, _ = unfinishedRestores(r.img)
	if wall, _ := s.wall(); status.NewestWhole != nil {
		status.AgeMs = max(wall-status.NewestWhole.TimeMs, 0)
	}
	if now != nil {
		status.Wanted = s.request(now.Full, state.Newest.Sequence)
	}
	return status, nil
}

// wakeCoordinator starts a cut before the interval has passed, if this broker is the coordinator.
func (s *Service) wakeCoordinator() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// list returns the restore points that are kept.
func (s *Service) list() ([]backupapi.Point, error) {
	points, err := s.archive.Points(s.ctx)
	if err != nil {
		return nil, err
	}
	state, err := catalog.StateOf(s.cfg.Metadata.Load())
	return slices.DeleteFunc(points, func(p backupapi.Point) bool { return p.Sequence < state.Oldest.Sequence }), err
}

// Stats holds the metrics of a Service.
type Stats struct {
	// Age is the age of the newest whole backup, or the service's age if there is none.
	Age           time.Duration
	Partial       bool
	UploadedBytes uint64
	Failures      uint64
	Interval      time.Duration
	// VerifyFailed reports known damage, or that the last verification could not read the backup.
	VerifyFailed bool
}

// Stats returns the current metrics. Only the coordinator knows whether the restore point of a
// committed cut has reached the store.
func (s *Service) Stats() Stats {
	state, _ := catalog.StateOf(s.cfg.Metadata.Load()) // an unreadable state counts as no backup
	stats := Stats{Age: s.cfg.Clock.Mono().Sub(s.started), Partial: state.Newest.Partial, UploadedBytes: s.uploadedBytes.Load()}
	stats.Interval = s.interval()
	damaged := s.cfg.Metadata.Load().Entry(catalog.EntryDamage) != nil
	whole := &state.Whole
	s.update(func(v *view) {
		stats.Failures, stats.VerifyFailed = v.failures, damaged || v.verifyProblem != "" || v.roundProblem != ""
		if v.listed {
			whole = v.whole
		}
	})
	if wall, _ := s.wall(); whole != nil && whole.Sequence > 0 {
		stats.Age = time.Duration(max(wall-whole.TimeMs, 0)) * time.Millisecond
	}
	return stats
}
