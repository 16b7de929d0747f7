package backupapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/disk/object"
)

// Point is a restore point. Its object's name contains all its fields.
type Point struct {
	// Sequence increases with each backup of a cluster.
	Sequence int64 `json:"sequence"`
	// TimeMs is the time at which the backup began.
	TimeMs int64 `json:"timeMs"`
	// Partial reports that some partitions could not take part and have an older state.
	Partial bool `json:"partial"`
}

// Kind returns "whole" or "partial".
func (p Point) Kind() string {
	if p.Partial {
		return "partial"
	}
	return "whole"
}

// Time returns the time in RFC 3339 format, with milliseconds.
func (p Point) Time() string { return formatTime(p.TimeMs) }

func formatTime(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }

// Prefix returns the prefix of all backup objects of a cluster.
func Prefix(cluster string) string { return cluster + "/backup/" }

func pointsPrefix(cluster string) string { return Prefix(cluster) + "points/" }

// Name returns the name of the point's object. Names sort by sequence number.
func (p Point) Name(cluster string) string {
	return fmt.Sprintf("%s%012d-%d.%s", pointsPrefix(cluster), p.Sequence, p.TimeMs, p.Kind())
}

// Points lists the restore points of a cluster, oldest first.
func Points(ctx context.Context, store object.Store, cluster string) ([]Point, error) {
	objects, err := object.ListAll(ctx, store, pointsPrefix(cluster))
	if err != nil {
		return nil, err
	}
	points := []Point{}
	for _, o := range objects {
		p := Point{Partial: strings.HasSuffix(o.Name, ".partial")}
		_, err := fmt.Sscanf(strings.TrimPrefix(o.Name, pointsPrefix(cluster)), "%d-%d.", &p.Sequence, &p.TimeMs)
		if err == nil && p.Name(cluster) == o.Name {
			points = append(points, p)
		}
	}
	return points, nil
}

// clustersMax is the maximum number of top-level names that FindCluster examines.
const clustersMax = 1000

// FindCluster returns the ID of the only cluster that has restore points in a store.
func FindCluster(ctx context.Context, store object.Store) (string, error) {
	var found []string
	after := ""
	for range clustersMax {
		next, err := store.List(ctx, "", after, 1)
		if err != nil {
			return "", err
		}
		if len(next) == 0 {
			break
		}
		top, _, nested := strings.Cut(next[0].Name, "/")
		if after = top; !nested {
			continue
		}
		after = top + "/~" // sorts after every valid name below top
		points, err := store.List(ctx, pointsPrefix(top), "", 1)
		if err != nil {
			return "", err
		}
		if len(points) > 0 {
			found = append(found, top)
		}
	}
	switch len(found) {
	case 0:
		return "", fmt.Errorf("%s has no backups: use the value of moldau.store.url of a cluster with moldau.backup.enable=true", store)
	case 1:
		return found[0], nil
	}
	return "", fmt.Errorf("%s has backups of the clusters %s: select one with --source-cluster", store, strings.Join(found, ", "))
}

// Newest returns the newest point that is not after the time atMs. An atMs of 0 means no limit.
func Newest(points []Point, atMs int64) (Point, error) {
	for _, p := range slices.Backward(points) {
		if atMs == 0 || p.TimeMs <= atMs {
			return p, nil
		}
	}
	if len(points) == 0 {
		return Point{}, errors.New("there is no restore point yet")
	}
	return Point{}, fmt.Errorf("there is no restore point at or before %s: the oldest is at %s", formatTime(atMs), points[0].Time())
}

// NewestWhole returns the newest point that is not partial and has at most the sequence number.
func NewestWhole(points []Point, sequence int64) (p Point, ok bool) {
	for _, p := range slices.Backward(points) {
		if !p.Partial && p.Sequence <= sequence {
			return p, true
		}
	}
	return Point{}, false
}
