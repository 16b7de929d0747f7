package recovery

import (
	"log/slog"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/vfs"
)

// journalMissing reports that a log directory has no used journal block after a crash.
type journalMissing struct{ Dir string }

func (journalMissing) Kind() string         { return "journal-missing" }
func (journalMissing) Level() slog.Level    { return slog.LevelWarn }
func (e journalMissing) Attrs() []slog.Attr { return []slog.Attr{slog.String("dir", e.Dir)} }

// lacksJournal reports whether the journal of a crashed process seems to have been removed or emptied. It was the
// only copy of the bytes in tails. The result is no proof, because a crash at the very start or end of a process
// also leaves no journal.
func (r *run) lacksJournal(list []vfs.Info) bool {
	ranHere := slices.ContainsFunc(list, func(info vfs.Info) bool { return info.Name == durable.ReserveFile })
	if r.Clean || !ranHere || len(r.partitionDirs(list)) == 0 {
		return false
	}
	var names []string
	blocks := 0
	for _, info := range list {
		if !strings.HasPrefix(info.Name, journal.FilePrefix) {
			continue
		}
		names = append(names, info.Name)
		if !strings.HasSuffix(info.Name, durable.TmpSuffix) && info.Size >= journal.PageBytes {
			blocks++
		}
	}
	// A process begins its second block only after its first commit.
	neverCommitted := len(names) == 1 && (blocks == 1 || names[0] == journal.FilePrefix+"0001"+durable.TmpSuffix)
	return blocks == r.Journal.Unused && !neverCommitted
}
