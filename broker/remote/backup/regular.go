package backup

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/cluster/keyring"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// verifyRegularly verifies the master key and samples of the restore points while this broker is the
// coordinator.
func (s *Service) verifyRegularly() {
	var cursor int64
	failures := 0
	for s.cfg.Clock.Sleep(verifyPause(s.cfg.Settings.VerifyInterval, failures), s.ctx.Done()) {
		r := s.rules()
		if !r.policy.Enabled || coordinatorOf(r.img) != s.cfg.NodeID {
			failures = 0
			continue
		}
		var err error
		found := s.verifyNewest(s.cfg.Settings.VerifyBytes)
		if !found && s.canReport() {
			cursor, found, err = s.verifyOlder(cursor, s.cfg.Settings.VerifyBytes)
		}
		if found {
			s.wakeCoordinator()
		}
		s.noteRound(cmp.Or(s.verifyMasterKey(), err))
		failures++
		s.update(func(v *view) {
			if v.verifyProblem == "" && v.roundProblem == "" {
				failures = 0
			}
		})
	}
}

// verifyRetry is the pause after the first failed verification.
const verifyRetry = 10 * time.Second

// verifyPause returns the pause after a number of consecutive failures. A failure raises an alert
// until the next verification, which must follow soon if the store was only briefly unavailable.
func verifyPause(interval time.Duration, failures int) time.Duration {
	const doublings = 20 // more would overflow
	if failures == 0 {
		return interval
	}
	return min(interval, verifyRetry<<min(failures-1, doublings))
}

// canReport reports whether the store is the cluster's, and a finding would replace none that the
// coordinator has yet to mark.
func (s *Service) canReport() bool {
	img := s.cfg.Metadata.Load()
	d := damageOf(img)
	return (d.Point == 0 || d.Marked) && s.checkStore(img) == nil
}

// masterKeyTimeout limits the regular check of the master key.
const masterKeyTimeout = time.Minute

// verifyMasterKey opens the metadata of the newest restore point as a restore would. No cut waits for it.
func (s *Service) verifyMasterKey() error {
	var newest *backupapi.Point
	s.update(func(v *view) { newest = v.newest })
	if newest == nil || !s.cfg.Keys.InUse() {
		return nil
	}
	ctx, stop := s.within(masterKeyTimeout)
	defer stop()
	var cut *archive.Cut
	keys, _, err := keyring.Restore(ctx, s.archive.Retrying(), s.archive.Cluster, s.cfg.MasterKey)
	if err == nil {
		cut, err = s.archive.Open(ctx, *newest)
	}
	if err == nil {
		_, err = cut.ReadImage(ctx, keys.OpenBlob)
	}
	if err == nil || archive.Damaged(err) { // verifyNewest reports damage
		return nil
	}
	return fmt.Errorf("a restore could not open the backup with the master key: %w", err)
}

// noteRound records the error of the checks that only a regular verification makes, or nil.
func (s *Service) noteRound(err error) {
	if s.ctx.Err() != nil {
		return
	}
	problem, point := "", int64(0)
	if err != nil {
		problem = err.Error()
	}
	s.update(func(v *view) {
		v.roundProblem = problem
		if v.newest != nil {
			point = v.newest.Sequence
		}
	})
	if err != nil {
		s.cfg.Events.Emit(VerifyFailed{Point: point, Err: err})
	}
}

// verifyNewest verifies that the objects of the newest restore point exist, and reads about budget
// bytes of them. It reports whether it has found new damage.
func (s *Service) verifyNewest(budget int64) bool {
	var newest *backupapi.Point
	s.update(func(v *view) { newest = v.newest })
	if newest == nil {
		return false
	}
	v := &verifier{s: s, sample: &sample{s: s, budget: budget}, read: new(atomic.Int64), total: new(atomic.Int64)}
	err := v.run(s.ctx, *newest)
	if s.ctx.Err() != nil || errors.Is(err, errExpired) || s.expired(*newest) {
		return false
	}
	now, _ := s.wall()
	s.update(func(view *view) {
		view.verifiedMs, view.verifyProblem = now, ""
		if err != nil {
			view.verifyProblem = err.Error()
		}
	})
	if err != nil {
		s.cfg.Events.Emit(VerifyFailed{Point: newest.Sequence, Err: err})
	}
	return v.reported
}
