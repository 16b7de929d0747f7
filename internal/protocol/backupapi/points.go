package backupapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/disk/object"
)

// Point is a restore point. Its object's name contains all its fields except Damaged.
type Point struct {
	// Sequence increases with each backup of a cluster.
	Sequence int64 `json:"sequence"`
	// TimeMs is the time at which the backup began.
	TimeMs int64 `json:"timeMs"`
	// Partial reports that some partitions could not take part and have an older state.
	Partial bool `json:"partial"`
	// Damaged reports that the point needs an object that is missing or corrupt.
	Damaged bool `json:"damaged,omitempty"`
}

// Whole reports whether the point is neither partial nor damaged.
func (p Point) Whole() bool { return !p.Partial && !p.Damaged }

// Kind returns "whole", "partial" or "damaged".
func (p Point) Kind() string {
	if p.Damaged {
		return "damaged"
	}
	return p.coverage()
}

func (p Point) coverage() string {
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
	return fmt.Sprintf("%s%012d-%d.%s", pointsPrefix(cluster), p.Sequence, p.TimeMs, p.coverage())
}

// Range is a mark for the damaged restore points with the sequence numbers From to To. Its object
// is stored next to the points, where version 0.3.0 ignores it.
type Range struct{ From, To int64 }

// Contains reports whether a sequence number is in the range.
func (r Range) Contains(sequence int64) bool { return r.From <= sequence && sequence <= r.To }

// Name returns the name of the mark's object.
func (r Range) Name(cluster string) string {
	return fmt.Sprintf("%s%012d-%012d.damaged", pointsPrefix(cluster), r.From, r.To)
}

// Points lists the restore points of a cluster, oldest first.
func Points(ctx context.Context, store object.Store, cluster string) ([]Point, error) {
	points, _, err := List(ctx, store, cluster)
	return points, err
}

// List is like Points, and also returns the marks.
func List(ctx context.Context, store object.Store, cluster string) (points []Point, marks []Range, err error) {
	objects, err := object.ListAll(ctx, store, pointsPrefix(cluster))
	if err != nil {
		return nil, nil, err
	}
	points = []Point{}
	for _, o := range objects {
		var first, second int64
		_, err := fmt.Sscanf(strings.TrimPrefix(o.Name, pointsPrefix(cluster)), "%d-%d.", &first, &second)
		point, mark := Point{Sequence: first, TimeMs: second, Partial: strings.HasSuffix(o.Name, ".partial")}, Range{first, second}
		switch {
		case err != nil:
		case o.Name == point.Name(cluster):
			points = append(points, point)
		case o.Name == mark.Name(cluster):
			marks = append(marks, mark)
		}
	}
	for _, mark := range marks {
		mark.Apply(points)
	}
	return points, marks, nil
}

// Apply sets Damaged in the points of the range. The points must be in ascending order.
func (r Range) Apply(points []Point) {
	i, _ := slices.BinarySearchFunc(points, r.From, func(p Point, from int64) int { return cmp.Compare(p.Sequence, from) })
	for ; i < len(points) && points[i].Sequence <= r.To; i++ {
		points[i].Damaged = true
	}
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

// Newest returns the point with the latest time that is not after atMs. An atMs of 0 selects the last point. The times
// do not ascend if a clock was wrong, so the last point before atMs could have a much later state.
func Newest(points []Point, atMs int64) (Point, error) {
	if len(points) == 0 {
		return Point{}, errors.New("there is no restore point yet")
	}
	if atMs == 0 {
		return points[len(points)-1], nil
	}
	byTime := slices.SortedStableFunc(slices.Values(points), func(a, b Point) int { return cmp.Compare(a.TimeMs, b.TimeMs) })
	for _, p := range slices.Backward(byTime) {
		if p.TimeMs <= atMs {
			return p, nil
		}
	}
	return Point{}, fmt.Errorf("there is no restore point at or before %s: the oldest is at %s", formatTime(atMs), byTime[0].Time())
}

// NewestWhole returns the newest point that is whole and has at most the sequence number.
func NewestWhole(points []Point, sequence int64) (p Point, ok bool) {
	for _, p := range slices.Backward(points) {
		if p.Whole() && p.Sequence <= sequence {
			return p, true
		}
	}
	return Point{}, false
}

// earlierWhole returns the newest whole point that precedes a point, and that its own time selects. Only the
// sequence numbers give the order, because a clock may have been set back.
func earlierWhole(points []Point, point Point) (earlier Point, ok bool) {
	for _, p := range slices.Backward(points) {
		if !p.Whole() || p.Sequence >= point.Sequence {
			continue
		}
		selected, err := Newest(points, p.TimeMs)
		if err == nil && selected == p {
			return p, true
		}
	}
	return Point{}, false
}

// AdviseEarlier returns the end of a sentence that names the alternative to a point.
func AdviseEarlier(points []Point, point Point) string {
	earlier, ok := earlierWhole(points, point)
	if !ok {
		return "no whole restore point precedes it"
	}
	return "or use --at " + earlier.Time() + " for the preceding whole restore point"
}
