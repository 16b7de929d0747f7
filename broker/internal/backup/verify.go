package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/moldau/moldau/broker/batch"
	"github.com/moldau/moldau/broker/internal/backup/archive"
	"github.com/moldau/moldau/broker/internal/backup/catalog"
	"github.com/moldau/moldau/broker/internal/tier/format"
	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// problemsMax is the maximum number of problems that a verification reports.
const problemsMax = 100

// verify starts or polls a verification.
func (s *Service) verify(r backupapi.Verify) (backupapi.Verification, error) {
	if r.Point != nil {
		s.verifications.start(s.ctx, r.ID, func(ctx context.Context, t *task[backupapi.Verification]) (backupapi.Verification, error) {
			v := &verifier{s: s, task: t, Verification: backupapi.Verification{Point: *r.Point, Done: true}}
			err := v.record("the index", v.run(ctx))
			slices.Sort(v.Problems)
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

// verifier reads everything that the restore of a point reads.
type verifier struct {
	s    *Service
	task *task[backupapi.Verification]

	mu sync.Mutex // guards Problems
	backupapi.Verification
}

func (v *verifier) run(ctx context.Context) error {
	cut, err := v.s.archive.Open(ctx, v.Point)
	if err != nil {
		return err
	}
	img, err := cut.ReadImage(ctx, v.s.cfg.Keys.OpenBlob)
	if err != nil {
		return err
	}
	logs, err := cut.ReadLogs(ctx)
	if err != nil {
		return err
	}
	v.Partitions, v.Missing = len(logs), cut.Missing
	for i := range logs {
		p := img.Partition(logs[i].ID)
		if p == nil {
			return fmt.Errorf("%w: partition %s is not in the metadata", catalog.ErrCorrupt, logs[i].ID)
		}
		if v.task.total.Add(catalog.Bytes(logs[i].Extents)); archive.TieredRoot(p) != nil {
			v.task.total.Add(p.Root.Bytes)
		}
	}
	return archive.Each(ctx, len(logs), func(ctx context.Context, i int) error { return v.partition(ctx, img, &logs[i]) })
}

func (v *verifier) partition(ctx context.Context, img *metaimage.Image, l *catalog.Log) error {
	name := "partition " + partitionName(img, l.ID)
	for i := range l.Extents {
		err := v.s.archive.Batches(ctx, &l.Extents[i], func(*batch.Header, []byte) error { return nil })
		if err := v.record(name, err); err != nil {
			return err
		}
		v.task.bytes.Add(l.Extents[i].Length)
	}
	root := archive.TieredRoot(img.Partition(l.ID))
	if root == nil {
		return nil
	}
	return v.record(name, v.s.archive.Tiered(ctx, root, func(*format.Ref) bool { return false }, func(err error) error { return err }, func(ref *format.Ref, _ []byte) error {
		if !ref.IsPage() {
			v.task.bytes.Add(ref.Bytes)
		}
		return nil
	}))
}

// record adds a missing or corrupt object to the problems. It returns any other error.
func (v *verifier) record(what string, err error) error {
	if !damaged(err) && !errors.Is(err, format.ErrCorrupt) {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.Problems) < problemsMax {
		v.Problems = append(v.Problems, what+": "+err.Error())
	}
	return nil
}
