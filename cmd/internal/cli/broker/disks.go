package broker

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/clikit"
)

// diskReserve is the fraction of a disk that a drain leaves free.
const diskReserve = 0.02

// checkKnown returns an error if one of the paths is not among a broker's log directories.
func checkKnown(dirs []admin.LogDir, paths []string) error {
	var known []string
	for _, d := range dirs {
		known = append(known, d.Path)
	}
	for _, path := range paths {
		if !slices.Contains(known, path) {
			return fmt.Errorf("the broker has no log directory %s; it has %s", path, strings.Join(known, ", "))
		}
	}
	return nil
}

// target is a log directory that can receive replicas.
type target struct {
	path string
	room int64
}

// planDisks returns the moves that empty some log directories of a broker. The
// largest replicas move first, each to the directory with the most free space.
func planDisks(dirs []admin.LogDir, drained []string) ([]moves.Move, error) {
	if err := checkKnown(dirs, drained); err != nil {
		return nil, err
	}
	var targets []*target
	var replicas []admin.DirReplica
	for _, d := range dirs {
		switch named := slices.Contains(drained, d.Path); {
		case named && d.Offline:
			return nil, fmt.Errorf("log directory %s is offline, so its replicas cannot be copied: replace the disk, or drain the whole broker", d.Path)
		case named:
			replicas = append(replicas, d.Replicas...)
		case d.Offline || d.Cordoned:
		case d.TotalBytes <= 0:
			targets = append(targets, &target{d.Path, math.MaxInt64})
		default:
			targets = append(targets, &target{d.Path, d.UsableBytes - int64(diskReserve*float64(d.TotalBytes))})
		}
	}
	if len(targets) == 0 {
		return nil, fmt.Errorf("broker %d has no other log directory that accepts replicas: drain the whole broker instead", dirs[0].Broker)
	}
	slices.SortFunc(replicas, func(a, b admin.DirReplica) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), a.Key().Compare(b.Key()))
	})
	var plan []moves.Move
	for _, r := range replicas {
		to := slices.MaxFunc(targets, func(a, b *target) int { return cmp.Compare(a.room, b.room) })
		if to.room < r.Bytes {
			return nil, fmt.Errorf("the other log directories have no room for %s (%s): free some space, or move replicas to other brokers", r.Key(), clikit.FormatSize(r.Bytes))
		}
		to.room -= max(r.Bytes, 1) // empty replicas are spread too
		plan = append(plan, moves.Move{Topic: r.Topic, Partition: r.Partition, Dirs: map[int32]string{dirs[0].Broker: to.path}, Bytes: r.Bytes})
	}
	return plan, nil
}
