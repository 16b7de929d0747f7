package balance

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/client/balance/moves"
)

// Dir is a log directory of a broker.
type Dir struct {
	Broker int32
	Path   string
	// CapacityBytes and UsedBytes describe the file system. They are 0 if they are unknown.
	CapacityBytes, UsedBytes int64
	Offline, Cordoned        bool
	Partitions               []int // indexes into Cluster.Partitions
}

// Use returns the fraction of the file system that is in use.
func (d Dir) Use() float64 { return float64(d.UsedBytes) / float64(max(d.CapacityBytes, 1)) }

// RelieveDirs returns the moves between the log directories of each broker that bring the
// directories above limit down to target. No directory that receives replicas exceeds target.
func (c Cluster) RelieveDirs(limit, target float64) (list []moves.Move) {
	dirs, index := slices.Clone(c.Dirs), map[int]int{}
	for i := range dirs {
		from := &dirs[i]
		if from.Use() <= limit {
			continue
		}
		reason := fmt.Sprintf("log directory %s of broker %d is %.0f%% full", from.Path, from.Broker, 100*from.Use())
		largestFirst := func(a, b int) int { return cmp.Or(cmp.Compare(c.Partitions[b].Bytes, c.Partitions[a].Bytes), a-b) }
		for _, n := range slices.SortedFunc(slices.Values(from.Partitions), largestFirst) {
			p := &c.Partitions[n]
			to := emptiestDir(dirs, from.Broker, p.Bytes, target)
			if from.Use() <= target || p.Fixed || p.Bytes == 0 || to == nil {
				continue
			}
			from.UsedBytes, to.UsedBytes = from.UsedBytes-p.Bytes, to.UsedBytes+p.Bytes
			if _, moving := index[n]; !moving {
				index[n] = len(list)
				list = append(list, moves.Move{Topic: p.Topic, Partition: p.Partition, Dirs: map[int32]string{}, Bytes: p.Bytes, Reason: reason})
			}
			list[index[n]].Dirs[from.Broker] = to.Path
		}
	}
	return list
}

// emptiestDir returns the least used directory of a broker that has room for a replica, or nil.
func emptiestDir(dirs []Dir, broker int32, bytes int64, limit float64) (best *Dir) {
	for i := range dirs {
		d := &dirs[i]
		fits := float64(d.UsedBytes+bytes) <= limit*float64(d.CapacityBytes)
		if d.Broker == broker && !d.Offline && !d.Cordoned && fits && (best == nil || d.Use() < best.Use()) {
			best = d
		}
	}
	return best
}
