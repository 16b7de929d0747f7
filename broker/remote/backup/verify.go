package backup

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/broker/cluster/keyring"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/broker/remote/backup/restore"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// problemsMax is the maximum number of problems that a verification lists.
const problemsMax = 100

// verify starts or polls a client's verification, which reads everything.
func (s *Service) verify(r backupapi.Verify) (backupapi.Verification, error) {
	if r.Point != nil {
		s.verifications.start(s.ctx, r.ID, func(ctx context.Context, t *task[backupapi.Verification]) (backupapi.Verification, error) {
			v := &verifier{s: s, read: &t.bytes, total: &t.total}
			err := v.run(ctx, *r.Point)
			switch {
			case err != nil:
				s.storeRing(ctx)
			case len(v.Problems) == 0:
				err = s.unmark(ctx, r.Point.Sequence)
				_, _ = s.forward(opStatus, verified{Passed: true}) // the client receives the result anyway
			default:
				err = s.mark(ctx, r.Point.Sequence)
			}
			if v.reported {
				_, _ = s.forward(opNow, backupapi.Now{}) // otherwise the next regular cut replaces the damage
			}
			return v.Verification, err
		})
	}
	t, done, err := s.verifications.poll(s, r.ID)
	if err != nil {
		return backupapi.Verification{}, err
	}
	var v backupapi.Verification
	if done {
		v = t.result
	}
	v.Bytes, v.TotalBytes = t.bytes.Load(), t.total.Load()
	return v, nil
}

// storeRing replaces a key ring that is missing or corrupt, because no restore point is usable without
// it. A cut does the same, so a failure needs no report.
func (s *Service) storeRing(ctx context.Context) {
	img, err := s.committedImage()
	if err == nil && s.checkStore(img) == nil {
		_ = keyring.Publish(ctx, s.archive.Retrying(), s.archive.Cluster, img)
	}
}

// mark lists a restore point as damaged before its verification returns. The coordinator marks the
// other affected points with its next cut, which may never come.
func (s *Service) mark(ctx context.Context, sequence int64) error {
	points, err := s.archive.Points(ctx)
	if err != nil || !slices.ContainsFunc(points, func(p backupapi.Point) bool { return p.Sequence == sequence && !p.Damaged }) {
		return err
	}
	return s.archive.Mark(ctx, backupapi.Range{From: sequence, To: sequence})
}

// unmark lists an intact restore point as such, unless tiered storage may delete its objects.
func (s *Service) unmark(ctx context.Context, sequence int64) error {
	if !s.rules().protected {
		return nil
	}
	return s.archive.Unmark(ctx, sequence)
}

// verifier reads a restore point as a restore does: with only the store and the master key. A
// sample never calls the master key.
type verifier struct {
	s *Service
	// sample is nil if the verifier reads everything.
	sample      *sample
	read, total *atomic.Int64 // the progress in bytes
	// reported is set if the verifier has found new damage and has committed it.
	reported bool

	mu sync.Mutex // guards the following fields
	backupapi.Verification
	found    damage
	unlisted int // problems beyond problemsMax
}

// run verifies a restore point, and records the result in the metadata. Missing and corrupt objects
// are Problems, and not errors.
func (v *verifier) run(ctx context.Context, point backupapi.Point) error {
	defer yield.Begin(yield.BackupCheck, [16]byte{}, yield.All).End()
	before := v.s.cfg.Metadata.Load()
	v.Point, v.Done = point, true
	err := v.readPoint(ctx, damageOf(before))
	if archive.Damaged(err) {
		v.Problems = append(v.Problems, "the index: "+err.Error())
	} else if err != nil {
		return err
	}
	if len(v.Problems) == 0 {
		v.Point.Damaged = false
		return v.s.clearDamage(before, point)
	}
	return v.report()
}

// report commits the problems, of which there must be at least one.
func (v *verifier) report() (err error) {
	slices.Sort(v.Problems)
	if v.unlisted > 0 {
		v.Problems = append(v.Problems, fmt.Sprintf("%d more ranges of offsets are missing or corrupt", v.unlisted))
	}
	v.found.Point, v.found.Problem = v.Point.Sequence, v.Problems[0]
	v.reported, err = v.s.reportDamage(v.found, v.Point.Damaged)
	v.Point.Damaged = true
	return err
}

func (v *verifier) readPoint(ctx context.Context, known damage) error {
	a := v.s.archive
	cut, err := a.Open(ctx, v.Point)
	if err != nil {
		return err
	}
	keys, err := v.storedKeys(ctx)
	if err != nil {
		return err
	}
	_, parts, err := restore.Load(ctx, cut, keys)
	if err != nil {
		return err
	}
	v.Partitions, v.Missing = len(parts), cut.Missing
	return v.readPartitions(ctx, parts, known)
}

func (v *verifier) storedKeys(ctx context.Context) (*seal.Keys, error) {
	a := v.s.archive
	if v.sample != nil {
		return v.s.cfg.Keeper.Stored(ctx, a.Retrying(), a.Cluster)
	}
	keys, _, err := keyring.Restore(ctx, a.Retrying(), a.Cluster, v.s.cfg.MasterKey)
	return keys, err
}

func (v *verifier) readPartitions(ctx context.Context, parts []restore.Partition, known damage) error {
	skip := func(restore.Piece) bool { return false }
	if v.sample != nil {
		err := v.sample.prepare(ctx, parts, known)
		if err != nil {
			return err
		}
		skip = func(p restore.Piece) bool { return v.hasEnough(p, &known) || !v.sample.includes(p) }
	}
	for i := range parts {
		v.total.Add(parts[i].Bytes())
	}
	return archive.Each(ctx, len(parts), func(ctx context.Context, i int) error {
		lost := func(p restore.Piece, err error) error { return v.record(&parts[i], p, err) }
		return restore.Reader{Source: v.s.archive, Skip: skip, Lost: lost, Progress: func(n int64) { v.read.Add(n) }}.Check(ctx, &parts[i])
	})
}

// hasEnough reports whether the loss of a piece would not change the result of a sample.
func (v *verifier) hasEnough(p restore.Piece, known *damage) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.Problems) > 0 && known.has(p) {
		return true
	}
	if p.Tiered {
		return len(v.found.Tiered) > piecesMax
	}
	return len(v.found.Extents) > piecesMax
}

func (v *verifier) record(part *restore.Partition, p restore.Piece, err error) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if p.Tiered {
		v.found.Tiered = append(v.found.Tiered, p)
	} else {
		v.found.Extents = append(v.found.Extents, p)
	}
	if len(v.Problems) == problemsMax {
		v.unlisted++
		return nil
	}
	v.Problems = append(v.Problems, fmt.Sprintf("partition %s, offsets %d to %d: %v", part.Name(), p.From, p.To-1, err))
	return nil
}

// verifyTiered verifies that all tiered objects of an unpublished cut exist, and commits a finding.
func (s *Service) verifyTiered(parts []restore.Partition, sequence int64) (damaged bool, err error) {
	var tiered []restore.Partition
	for _, p := range parts {
		if p.Root != nil {
			p.Extents = nil
			tiered = append(tiered, p)
		}
	}
	v := &verifier{s: s, read: new(atomic.Int64), total: new(atomic.Int64)}
	v.Point.Sequence = sequence
	for chunk := range slices.Chunk(tiered, sampledTieredMax) {
		v.sample = &sample{s: s}
		err = v.readPartitions(s.ctx, chunk, damage{})
		if err != nil {
			return false, err
		}
	}
	if len(v.Problems) == 0 {
		return false, nil
	}
	return true, v.report()
}
