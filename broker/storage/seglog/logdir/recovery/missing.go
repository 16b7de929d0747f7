package recovery

import (
	"log/slog"

	"github.com/moldau/moldau/broker/storage/witness"
	"github.com/moldau/moldau/disk/vfs"
)

// journalMissing reports that a block of the journal was removed or shortened after a crash.
type journalMissing struct{ Dir, File string }

func (journalMissing) Kind() string      { return "journal-missing" }
func (journalMissing) Level() slog.Level { return slog.LevelWarn }
func (e journalMissing) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("dir", e.Dir), slog.String("file", e.File)}
}

// findLostBlocks makes every replica doubtful if a block of the journal is lost, because the block may have
// held records of any of them. A clean shutdown has copied all records into the segments.
func (r *run) findLostBlocks(list []vfs.Info) {
	r.witnessesOfLost = witness.OfLostBlocks(list)
	if r.Clean {
		return
	}
	for _, name := range r.witnessesOfLost {
		r.Events.Emit(journalMissing{Dir: r.Dir, File: witness.Block(name)})
		r.Journal.All = true
	}
}
