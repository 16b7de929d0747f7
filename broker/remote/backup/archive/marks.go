package archive

import (
	"context"
	"errors"

	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// Damaged reports whether err means that a stored object is missing or corrupt.
func Damaged(err error) bool {
	return errors.Is(err, object.ErrNotFound) || errors.Is(err, object.ErrShort) || errors.Is(err, catalog.ErrCorrupt) || errors.Is(err, format.ErrCorrupt)
}

// List returns the restore points, oldest first, and the ranges that are marked as damaged.
func (a *Archive) List(ctx context.Context) ([]backupapi.Point, []backupapi.Range, error) {
	return backupapi.List(ctx, a.Retrying(), a.Cluster)
}

// Mark records that restore points are damaged. The range may be empty.
func (a *Archive) Mark(ctx context.Context, r backupapi.Range) error {
	if r.From > r.To {
		return nil
	}
	return a.Put(ctx, r.Name(a.Cluster), []byte("These restore points need an object that is missing or corrupt.\n"))
}

// Unmark records that one restore point is intact. The others keep their marks.
func (a *Archive) Unmark(ctx context.Context, sequence int64) error {
	_, marks, err := a.List(ctx)
	if err != nil {
		return err
	}
	for _, r := range marks {
		if !r.Contains(sequence) {
			continue
		}
		err = errors.Join(a.Mark(ctx, backupapi.Range{From: r.From, To: sequence - 1}), a.Mark(ctx, backupapi.Range{From: sequence + 1, To: r.To}))
		if err == nil {
			err = a.Delete(ctx, r.Name(a.Cluster))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
