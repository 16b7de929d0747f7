package fetcher

import (
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// directory is a log directory that holds followers of the peer.
type directory struct {
	dir    *logdir.Dir
	number int32 // identifies its window to the leader
	full   bool  // its write backlog is too large, so its replicas are not fetched
}

// directory returns the peer's state for a log directory and creates it on first use.
func (p *peer) directory(dir *logdir.Dir) *directory {
	i := slices.IndexFunc(p.dirs, func(d *directory) bool { return d.dir == dir })
	if i < 0 {
		i, p.dirs = len(p.dirs), append(p.dirs, &directory{dir: dir, number: int32(len(p.dirs))})
	}
	return p.dirs[i]
}

// setDirectory records the log directory of a replica, which changes when the replica moves.
func (p *peer) setDirectory(x *part, dir *logdir.Dir) {
	if x.dir.dir != dir {
		x.dir = p.directory(dir)
		p.reconsider(x)
	}
}

// updateFull updates which log directories are full and reports whether any is not. If all are
// full, the session is left unchanged and nothing is fetched.
func (p *peer) updateFull() bool {
	if !slices.ContainsFunc(p.dirs, func(d *directory) bool { return !p.pool.full(d.dir) }) {
		return false
	}
	for _, d := range p.dirs {
		if full := p.pool.full(d.dir); full != d.full {
			p.setFull(d, full)
		}
	}
	return true
}

// setFull removes the replicas of a full log directory from the session, because the leader would
// otherwise keep sending their records. If full is false, it requests them again.
func (p *peer) setFull(d *directory, full bool) {
	d.full = full
	for _, x := range p.parts {
		if x.dir == d {
			p.reconsider(x)
		}
	}
}

// reconsider applies the state of a replica's log directory to the replica.
func (p *peer) reconsider(x *part) {
	if x.armed && x.dir.full {
		x.disarm()
		p.forgets = append(p.forgets, x.h.ID)
	}
	p.consider(x)
}
