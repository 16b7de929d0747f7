package broker

import (
	"slices"

	"github.com/moldau/moldau/broker/cluster/uplink"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

func (b *Broker) dirByPath(path string) *logdir.Dir {
	for _, d := range b.dirs {
		if d.Path() == path {
			return d
		}
	}
	return nil
}

// dirByID returns the open log directory with the given ID, or nil.
func (b *Broker) dirByID(id kafka.UUID) *logdir.Dir {
	for _, d := range b.identity.Directories {
		if d.ID == id {
			return b.dirByPath(d.Path)
		}
	}
	return nil
}

// directoryStatus lists the log directories that are offline, those that accept no appends because
// the disk is stalled or full, and those that are cordoned.
func (b *Broker) directoryStatus() (status uplink.DirectoryStatus) {
	cordoned := b.cordoned(b.holder.Load())
	for _, id := range b.identity.Directories {
		d := b.dirByPath(id.Path)
		if d != nil && slices.Contains(cordoned, d) {
			status.Cordoned = append(status.Cordoned, id.ID)
		}
		switch {
		case d == nil || d.Err() != nil:
			if !id.ID.IsZero() {
				status.Offline = append(status.Offline, id.ID)
			}
		case d.CheckStall(b.cfg.Settings.DiskStall), d.Full():
			status.Stalled = append(status.Stalled, id.ID)
		}
	}
	return status
}

// cordoned returns the open log directories that receive no new replicas according to img.
func (b *Broker) cordoned(img *metaimage.Image) (dirs []*logdir.Dir) {
	for _, path := range b.cfg.Settings.Cordoned(b.layers(img, "")) {
		if d := b.dirByPath(path); d != nil {
			dirs = append(dirs, d)
		}
	}
	return dirs
}

// moveRate returns the rate at which replicas are copied between log directories.
func (b *Broker) moveRate() int64 {
	return config.ResolveThrottle(b.layers(b.holder.Load(), ""), "replica.alter.log.dirs.io.max.bytes.per.second")
}
