package fault

import (
	"strings"
	"time"

	"github.com/moldau/moldau/disk/simfs"
)

func diskFaults() []Fault {
	// share returns a fault that temporarily fails a fraction of the calls.
	share := func(kind simfs.Kind, most float64) func(*Site) {
		return func(s *Site) {
			part := most * (0.1 + 0.9*s.Rand.Float64())
			undo := s.Disk(func(f *simfs.Faults) { f.Share[kind] = max(f.Share[kind], part) })
			defer undo()
			s.holdDisk()
		}
	}
	return []Fault{
		{
			Name: "disk-read-error", Weight: 20, Every: 20 * time.Second, Marks: []string{"disk.readerror"},
			About:  "Reads fail temporarily. A log directory that went offline is available again after a restart. No data is lost.",
			Strike: share(simfs.ReadError, 0.05),
		},
		{
			Name: "disk-write-error", Weight: 20, Every: 20 * time.Second, Marks: []string{"disk.writeerror"},
			About:  "Writes fail after writing some sectors. The log directory goes offline. After a restart, no acknowledged record is missing.",
			Strike: share(simfs.WriteError, 0.02),
		},
		{
			Name: "disk-sync-error", Weight: 30, Every: 15 * time.Second, Marks: []string{"disk.syncerror"},
			About:  "A sync fails and drops the unsynced data, and the next sync succeeds. The broker must not trust that success.",
			Strike: func(s *Site) { s.onceOnDisk(simfs.SyncError, nil) },
		},
		{
			Name: "disk-name-error", Weight: 20, Every: 20 * time.Second, Marks: []string{"disk.nameerror"},
			About:  "Creating, renaming and removing files and syncing directories fail. No acknowledged topic and no record with acks=all is lost.",
			Strike: share(simfs.NameError, 0.05),
		},
		{
			Name: "disk-slow", Weight: 40, Every: 10 * time.Second, Marks: []string{"disk.slow"},
			About: "Calls take up to 300 ms, and syncs take at least several milliseconds. Other work continues.",
			Strike: func(s *Site) {
				part, slow, sync := 0.3*s.Rand.Float64(), s.Between(time.Millisecond, 300*time.Millisecond), s.Between(0, 20*time.Millisecond)
				undo := s.Disk(func(f *simfs.Faults) {
					f.Share[simfs.Slow], f.SlowMax, f.SyncLatency = max(f.Share[simfs.Slow], part), max(f.SlowMax, slow), max(f.SyncLatency, sync)
				})
				defer undo()
				s.holdDisk()
			},
		},
		{
			Name: "disk-hang", Weight: 30, Every: 20 * time.Second, Marks: []string{"disk.hang"},
			About: "All calls on some files hang temporarily and then complete normally.",
			Strike: func(s *Site) {
				release := s.Node.Disk.Hang(s.files())
				defer release()
				s.holdDisk()
			},
		},
		{
			Name: "disk-full", Weight: 40, Every: 15 * time.Second, Marks: []string{"disk.full"},
			About: "The disk is temporarily full or nearly full. Appends are rejected with an error and succeed again afterwards. All other requests continue.",
			Strike: func(s *Site) {
				s.Node.Disk.Fill(int64(s.Rand.IntN(16)) * 4096)
				defer s.Node.Disk.Relieve()
				s.holdDisk()
			},
		},
		{
			Name: "disk-lost", Weight: 15, Every: 25 * time.Second, Marks: []string{"disk.lostdir"},
			About: "A log directory fails every call, as if its disk were unplugged, and returns with its contents. The node serves its other directories.",
			Strike: func(s *Site) {
				dirs := s.Node.LogDirs()
				dir := dirs[s.Rand.IntN(len(dirs))]
				s.Node.Disk.LoseDir(dir)
				defer s.Node.Disk.ReturnDir(dir)
				s.holdDisk()
			},
		},
		{
			Name: "disk-flip", Weight: 20, Every: 15 * time.Second, Marks: []string{"caught.disk-flip"},
			About:  "After a kill, one read during log recovery returns a flipped bit. Recovery must not truncate the log because of it.",
			Strike: by("disk.flip", flip),
		},
		{
			Name: "disk-flip-read", Weight: 20, Every: 15 * time.Second, Marks: []string{"caught.disk-flip-read"},
			About:  "Reads of logs occasionally return a flipped bit. Clients discard such responses. No directory goes offline, and no data is truncated or lost.",
			Strike: by("disk.flip", flipReads),
		},
		{
			Name: "disk-rot", Weight: 30, Every: 20 * time.Second, Marks: []string{"disk.rot"}, Beyond: true,
			About:  "A bit of a log is flipped permanently. Clients detect it by the checksum. Another replica, if there is one, replaces the data.",
			Strike: func(s *Site) { s.onceOnDisk(simfs.Rot, isSegment) },
		},
		{
			Name: "disk-lost-write", Weight: 30, Every: 20 * time.Second, Marks: []string{"disk.lostwrite"}, Beyond: true,
			About:  "A write to a log reports success but is not stored.",
			Strike: func(s *Site) { s.onceOnDisk(simfs.LostWrite, isSegment) },
		},
		{
			Name: "disk-misdirect", Weight: 30, Every: 20 * time.Second, Marks: []string{"disk.misdirect"}, Beyond: true,
			About:  "A write to a log is stored in the wrong place, possibly in another partition's log.",
			Strike: func(s *Site) { s.onceOnDisk(simfs.Misdirect, isSegment) },
		},
		{
			Name: "disk-replaced", Weight: 20, Every: 30 * time.Second, Marks: []string{"disk.replaced"}, Beyond: true,
			About: "A log directory other than the first is replaced with an empty one while the node is down.",
			Strike: func(s *Site) {
				dirs := s.Node.LogDirs()
				if len(dirs) < 2 {
					return
				}
				dir := dirs[1+s.Rand.IntN(len(dirs)-1)]
				if !s.World.Atlas.Allows(s.Node.Host, dir) {
					return
				}
				s.down(func() {
					s.Node.Kill()
					if err := s.World.Replace(s.Node, dir); err != nil {
						s.Trace("%v", err)
					}
				})
			},
		},
	}
}

// flip kills the process and makes its successor read a flipped bit during recovery.
func flip(s *Site) {
	s.down(func() {
		s.Node.Kill()
		cancel := s.Node.Disk.Once(simfs.FlipOnRead, isSegment)
		defer cancel()
		s.up()
		for range flipPolls {
			select {
			case <-s.Node.Ready():
				return
			case <-s.Node.Ended():
				return
			default:
			}
			if !s.Hold(flipPollInterval) {
				return
			}
		}
	})
}

// flipReads makes occasional reads return a flipped bit for a limited time.
func flipReads(s *Site) {
	left := s.Between(10*time.Millisecond, holdMax)
	s.Trace("%s for %v", s.Node.Host, left)
	for left > 0 {
		cancel := s.Node.Disk.Once(simfs.FlipOnRead, isSegment)
		pause := s.Between(flipPollInterval, flipPauseMax)
		more := s.Hold(pause)
		cancel()
		if left -= pause; !more {
			return
		}
	}
}

// flipPauseMax is the maximum time between two flipped reads.
const flipPauseMax = 200 * time.Millisecond

// A flip stays armed until the node is serving. These constants set the interval and the number of
// polls for that.
const (
	flipPollInterval = 5 * time.Millisecond
	flipPolls        = 400
)

// isSegment reports whether name is a segment of a partition other than the metadata log.
func isSegment(name string) bool {
	return strings.HasSuffix(name, ".log") && !strings.Contains(name, "__cluster_metadata")
}

// files draws a filter for the files that a fault affects. Nil means all files.
func (s *Site) files() func(name string) bool {
	switch s.Rand.IntN(5) {
	case 0:
		return nil
	case 1:
		return func(name string) bool { return strings.Contains(name, "__cluster_metadata") }
	case 2:
		return func(name string) bool { return strings.Contains(name, "journal") }
	case 3:
		return func(name string) bool { return strings.Contains(name, "moldau.") }
	}
	return isSegment
}

// holdDisk waits for the duration of a disk fault.
func (s *Site) holdDisk() {
	d := s.Between(10*time.Millisecond, holdMax)
	s.Trace("%s for %v", s.Node.Host, d)
	s.Hold(d)
}

// onceOnDisk injects a fault into the next matching call. A fault that destroys a replica needs the
// permission of the atlas.
func (s *Site) onceOnDisk(kind simfs.Kind, match func(string) bool) {
	if kind.TakesCopy() && !s.World.Atlas.AllowsNode(s.Node.Host) {
		return
	}
	s.Trace("%s", s.Node.Host)
	s.Node.Disk.OnceOnto(kind, match, match)
}
