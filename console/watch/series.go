package watch

import (
	"math"
	"slices"
)

// Point is a sample of a time series. At is in milliseconds since the Unix epoch.
type Point struct {
	At    int64   `json:"t"`
	Value float64 `json:"v"`
}

// Series is a time series with bounded memory. It keeps all recent points and downsamples older
// points progressively.
type Series struct {
	points []Point
}

// pointsMin is the minimum capacity of a series, regardless of the memory limit.
const pointsMin = 24

// Add appends a point, which must be newer than all others, and keeps at most limit points.
func (s *Series) Add(at int64, value float64, limit int) {
	limit = max(limit, pointsMin)
	for len(s.points) >= limit {
		s.thin(at)
	}
	if len(s.points) == cap(s.points) || cap(s.points) > limit+limit/8 { // append could allocate up to twice the limit
		s.points = append(make([]Point, 0, min(2*len(s.points)+1, limit)), s.points...)
	}
	s.points = append(s.points, Point{at, value})
}

// thin removes the least significant point. Gaps grow with the square root of their age, so the
// whole day keeps its shape. The oldest point and the newest quarter are always kept.
func (s *Series) thin(now int64) {
	drop, least := 1, math.Inf(1)
	for i := 1; i < len(s.points)*3/4; i++ {
		gap := float64(s.points[i+1].At - s.points[i-1].At)
		if loss := gap * gap / float64(now-s.points[i].At+1); loss < least {
			drop, least = i, loss
		}
	}
	s.points = slices.Delete(s.points, drop, drop+1)
}

// Drop removes the points before a time, except for the last of them, so that a chart still reaches
// back to that time.
func (s *Series) Drop(before int64) {
	if s == nil {
		return
	}
	i, _ := slices.BinarySearchFunc(s.points, before, func(p Point, at int64) int { return int(min(max(p.At-at, -1), 1)) })
	if i > 1 {
		s.points = slices.Delete(s.points, 0, i-1)
	}
}

// Since returns a copy of the points at or after a time.
func (s *Series) Since(at int64) []Point {
	if s == nil {
		return nil
	}
	i, _ := slices.BinarySearchFunc(s.points, at, func(p Point, at int64) int { return int(min(max(p.At-at, -1), 1)) })
	return slices.Clone(s.points[i:])
}

// addTo adds to each point the series' latest value at that time. The points must be in order of time.
func (s *Series) addTo(sum []Point) {
	if s == nil {
		return
	}
	next := 0
	for i := range sum {
		for next < len(s.points) && s.points[next].At <= sum[i].At {
			next++
		}
		if next > 0 {
			sum[i].Value += s.points[next-1].Value
		}
	}
}

// Reached returns the time at which an increasing series reached a value, interpolated between the
// adjacent points. If the series started above the value, known is false and the true time is
// earlier than the result.
func (s *Series) Reached(value float64) (at int64, known bool) {
	if s == nil || len(s.points) == 0 {
		return 0, false
	}
	i, _ := slices.BinarySearchFunc(s.points, value, func(p Point, v float64) int {
		if p.Value <= v {
			return -1
		}
		return 1
	})
	switch i {
	case 0:
		return s.points[0].At, false
	case len(s.points):
		return s.points[i-1].At, true
	}
	before, after := s.points[i-1], s.points[i]
	share := (value - before.Value) / (after.Value - before.Value)
	return before.At + int64(share*float64(after.At-before.At)), true
}
