package recovery

import (
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
)

// readStanding reads the standing that an earlier recovery recorded.
func (p *partition) readStanding() error {
	if _, ok := p.names[seglog.StandingFile]; !ok {
		return nil
	}
	b, err := vfs.ReadFile(p.Disk.FS, p.Path+"/"+seglog.StandingFile, durable.SmallFileMax)
	if err == nil {
		p.recorded, err = seglog.DecodeStanding(b)
	}
	if err == nil && p.interrupted { // the file must be durable before the log is truncated
		err = p.Disk.SyncDir(p.Path, durable.PromiseStandingEntry)
	}
	return err
}

// record makes a standing durable if it is worse than the recorded standing.
func (p *partition) record(s seglog.Standing) error {
	if s <= p.recorded {
		return nil
	}
	p.recorded = s
	// Section 5: the standing must survive restarts, because a second recovery finds nothing to
	// truncate.
	return p.Disk.ReplaceFile(p.Path, seglog.StandingFile, seglog.EncodeStanding(s), durable.PromiseStandingContents, durable.PromiseStandingEntry)
}
