// Package restore rebuilds a cluster from a backup (ADR 0043).
//
// Each controller of the new cluster selects a restore point and prepares its Records. The first
// active controller bootstraps the cluster with them, so all nodes agree on that controller's
// point. The records make one replica of each partition the only eligible leader. Its broker calls
// Download before it opens its log directories and registers. The other replicas then copy the
// partition from that leader.
package restore

import (
	"context"
	"fmt"
	"strings"

	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// storeAttempts is the number of attempts of a store request, which last about half a minute.
const storeAttempts = 14

// Source returns the archive of a cluster. If cluster is empty, the store must have the backups of
// exactly one cluster.
func Source(ctx context.Context, store object.Store, clk clock.Clock, cluster string) (a *archive.Archive, err error) {
	a = &archive.Archive{Store: store, Clock: clk, Cluster: cluster, Attempts: storeAttempts}
	if cluster == "" {
		a.Cluster, err = backupapi.FindCluster(ctx, a.Retrying())
	}
	return a, err
}

// CheckDestination returns an error if the restored cluster's own store, which may be nil, is the
// store of the source.
func CheckDestination(ctx context.Context, source *archive.Archive, store object.Store) error {
	if store == nil {
		return nil
	}
	own := *source
	own.Store = store
	found, err := own.Retrying().List(ctx, source.Cluster+"/", "", 1)
	if len(found) > 0 {
		return fmt.Errorf("%s belongs to the cluster that was backed up: set moldau.store.url to a new, empty location", store)
	}
	return err
}

// Select opens the newest cut that is not after the time atMs, where 0 means no limit. If that cut
// is partial, the operator must choose between it and an older whole cut.
func Select(ctx context.Context, a *archive.Archive, atMs int64, allowPartial bool) (*archive.Cut, error) {
	points, err := a.Points(ctx)
	if err != nil {
		return nil, err
	}
	point, err := backupapi.Newest(points, atMs)
	if err != nil {
		return nil, fmt.Errorf("cluster %s in %s: %w", a.Cluster, a.Store, err)
	}
	cut, err := a.Open(ctx, point)
	if err != nil {
		return nil, AdviseEarlier(ctx, a, point, err)
	}
	if !point.Partial || allowPartial {
		return cut, nil
	}
	const named = 10
	missing := strings.Join(cut.Missing[:min(len(cut.Missing), named)], ", ")
	if len(cut.Missing) > named {
		missing += " and others"
	}
	choice := backupapi.AdviseEarlier(points, point)
	return nil, fmt.Errorf("the restore point at %s is partial and has an older state of %s: restore it with --allow-partial, %s", point.Time(), missing, choice)
}

// AdviseEarlier adds the remedy to err if the index of a restore point is damaged.
func AdviseEarlier(ctx context.Context, a *archive.Archive, point backupapi.Point, err error) error {
	if !archive.Damaged(err) {
		return err
	}
	points, listErr := a.Points(ctx)
	return fmt.Errorf("the index of the restore point at %s is damaged: %w: %s",
		point.Time(), err, Remedy(point, points, listErr))
}

// Remedy returns the remedy for a damaged restore point. points and listErr are the result of listing the points.
func Remedy(point backupapi.Point, points []backupapi.Point, listErr error) string {
	choice := "or select an earlier restore point from moldau backup list"
	if listErr == nil {
		choice = backupapi.AdviseEarlier(points, point)
	}
	return "put an intact version of the object back, " + choice
}
