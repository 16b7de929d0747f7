package convert

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/cluster/keyring"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
)

// exporter exports one node.
type exporter struct {
	*conversion
	// shared is the directory with the saved metadata of all voters, or "".
	shared string
	// keys decrypts the records. It is nil if the node has no encrypted records.
	keys *seal.Keys
}

// Export converts the directories of a stopped Moldau node for Apache Kafka. shared is a directory
// in which SaveMetadata has stored the metadata of every voter. It may be empty for the only voter,
// and for a node that has not started since its import.
//
// Export returns ErrRejected, and changes nothing, if the report has problems. After any other
// error, call Export again.
func Export(cfg Config, shared string) (*Report, error) {
	ex := &exporter{conversion: newConversion(cfg), shared: shared}
	return ex.finish(ex.run())
}

// open identifies and locks the node.
func (ex *exporter) open() error {
	if err := ex.identify(); err != nil {
		return err
	}
	used, err := ex.lock()
	if used != "" {
		return ex.inUse(used)
	} else if err != nil {
		return err
	}
	ex.keys, err = ex.openKeys(keyring.ClusterFile)
	return err
}

func (ex *exporter) run() error {
	if err := ex.open(); err != nil {
		return err
	}
	state, stateErr := ReadState(ex.FS, ex.Settings.MetadataDir)
	kafkaLog, kafkaErr := ex.hasKafkaLog()
	started, err := exists(ex.FS, ex.metadata(identity.ExportingName))
	switch err = errors.Join(stateErr, kafkaErr, err); {
	case err != nil:
		return err
	case started:
	case kafkaLog && !state.Imported:
		ex.report.Unchanged = true
	case state.Imported && ex.shared == "":
		ex.report.warn("the node has not started since its import, so it gets its original metadata log back")
		if !ex.Check {
			err = ex.commit(importedDir, identity.ExportingName)
		}
	case ex.isMixed() && ex.shared == "": // with saved metadata, the broker has missed the switch of the controllers
		err = ex.prepareMixed()
	default:
		err = ex.prepare()
	}
	if err != nil || ex.Check {
		return err
	}
	// A killed process may not have synced its last rename.
	if err := syncDir(ex.FS, ex.Settings.MetadataDir); err != nil || ex.report.Unchanged {
		return err
	}
	return ex.complete()
}

// prepare checks the node, and writes Kafka's metadata log under a temporary name.
func (ex *exporter) prepare() error {
	brokerEpoch, err := ex.checkStopped()
	if err != nil {
		return err
	}
	m, err := ex.selectMetadata(brokerEpoch)
	if err != nil {
		return err
	}
	downloads, err := ex.planDownloads(m.Roots)
	if err != nil {
		return err
	}
	if err := ex.decryptLogs(true); err != nil {
		ex.report.reject("%v", err)
	}
	if err := ex.report.err(); err != nil || ex.Check {
		return err
	}
	if err := ex.supersedeSnapshots(); err != nil {
		return err
	}
	const staging = identity.ExportingName + ".new"
	dir := ex.metadata(staging)
	if err := errors.Join(ex.FS.RemoveAll(dir), ex.FS.MkdirAll(dir)); err != nil {
		return err
	}
	// The syncs guarantee that the checkpoint is durable before the rename commits the export.
	if err := vfs.ReplaceFile(ex.FS, dir, metarecord.CheckpointName(m.End, m.Epoch), m.Checkpoint); err != nil {
		return err
	}
	if len(downloads) > 0 {
		text, err := json.Marshal(downloads)
		if err == nil {
			// The syncs guarantee that a committed export has its plan.
			err = vfs.ReplaceFile(ex.FS, dir, downloadsFile, text)
		}
		if err != nil {
			return err
		}
	}
	// The empty segment shows that the directory belongs to Kafka. The syncs guarantee that a
	// committed export has the segment.
	if err := vfs.ReplaceFile(ex.FS, dir, seglog.FileName(m.End, seglog.LogSuffix), nil); err != nil {
		return err
	}
	return ex.commit(staging, identity.ExportingName)
}

// checkStopped checks that the logs are complete without Moldau's journal and marks. It returns the
// broker epoch of the last run, or -1.
func (c *conversion) checkStopped() (brokerEpoch int64, err error) {
	brokerEpoch = -1
	for _, dir := range c.logDirs() {
		path := dir + "/" + seglog.CleanShutdownFile
		found, err := exists(c.FS, path)
		if err != nil {
			return 0, err
		} else if !found {
			c.report.reject("the node did not shut down cleanly in %s: start the cluster, wait until it is healthy, and stop it again", dir)
			continue
		}
		text, err := vfs.ReadFile(c.FS, path, fileBytesMax)
		if err != nil {
			return 0, err
		}
		epoch, err := seglog.ParseCleanShutdown(text)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", path, err)
		}
		brokerEpoch = max(brokerEpoch, epoch)
	}
	return brokerEpoch, nil
}

// complete makes all records local and readable, removes Moldau's files, and moves Kafka's metadata
// log into place.
func (ex *exporter) complete() error {
	if err := ex.downloadAll(ex.metadata(identity.ExportingName)); err != nil {
		return err
	}
	if err := ex.decryptLogs(false); err != nil {
		return err
	}
	for _, dir := range ex.dirs() {
		infos, err := ex.FS.List(dir)
		if err != nil {
			return err
		}
		var obsolete []string
		for _, info := range infos {
			deleted := info.Dir && strings.HasSuffix(info.Name, seglog.DeletedFolderSuffix)
			// Without its checkpoint, Kafka's cleaner starts over, and removes the empty batches (ADR 0030).
			if info.Name == seglog.CleanerFile || isMoldauState(info.Name) || deleted {
				obsolete = append(obsolete, info.Name)
			}
		}
		if err := removeAll(ex.FS, dir, obsolete...); err != nil {
			return err
		}
	}
	err := removeAll(ex.FS, ex.Settings.MetadataDir, raftmeta.Folder, importedDir, keyring.ClusterFile, bootstrapName)
	if err != nil {
		return err
	}
	return ex.commit(identity.ExportingName, raftmeta.Folder)
}
