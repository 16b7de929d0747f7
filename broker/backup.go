package broker

import (
	"errors"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/internal/backup"
	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

func (b *Broker) backupSettings() config.Backup { return config.ResolveBackup(b.cfg.Settings.Layers()) }

// startBackup starts this broker's part in backups, if they are enabled.
func (b *Broker) startBackup() {
	if !b.backupSettings().Enabled {
		return
	}
	b.backup.Store(backup.Start(backup.Config{
		NodeID: b.cfg.Settings.NodeID, Settings: b.backupSettings(), Store: b.cfg.Store, ObjectBytes: b.cfg.Tuning.BackupObjectBytes,
		Clock: b.cfg.Clock, Entropy: b.cfg.Entropy, Events: b.cfg.Events, Life: b.life,
		Manager: b.manager.Load(), Metadata: b.holder, Controller: b.uplink, Send: b.courier.Send,
		Keys: b.keys,
	}))
}

var errBackupDisabled = errors.New("backups are disabled: set moldau.backup.enable=true and moldau.store.url on all brokers")

// serveBackup implements api.Config.Backup.
func (b *Broker) serveBackup(op backupapi.Op, body []byte) (result any, err error) {
	switch s := b.backup.Load(); {
	case s != nil:
		result, err = s.Serve(op, body)
	case op == backupapi.OpStatus:
		result = backupapi.Status{Coordinator: -1, AgeMs: -1}
	default:
		return nil, errBackupDisabled
	}
	if status, ok := result.(backupapi.Status); ok {
		status.RetentionPaused = config.RetentionPaused(b.layers(b.holder.Load(), ""))
		result = status
	}
	return result, err
}

// deletionImage returns the image from which tiered storage decides what it may delete, or nil if
// it may delete nothing. Backups refer to the objects of tiered topics.
func (b *Broker) deletionImage() *metaimage.Image {
	if !b.backupSettings().Enabled {
		return b.holder.Load()
	}
	if s := b.backup.Load(); s != nil {
		return s.OldestImage()
	}
	return nil
}

func (b *Broker) snapshotBackup(s *observe.Backup, img *metaimage.Image) {
	if service := b.backup.Load(); service != nil {
		x := service.Stats()
		*s = observe.Backup{Enabled: true, Age: x.Age, Interval: b.backupSettings().Interval, Partial: x.Partial, UploadedBytes: x.UploadedBytes, Failures: x.Failures}
	}
	s.RetentionPaused = config.RetentionPaused(b.layers(img, ""))
}
