package convert

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/disk/vfs"
)

// importer imports one node.
type importer struct {
	*conversion
	// image is the node's own copy of the metadata, which may lag.
	image *metaimage.Image
	// running is set if a check examines a node that is running.
	running bool
}

// Import converts the directories of a stopped Apache Kafka node. It returns ErrRejected, and
// changes nothing, if the report has problems. After any other error, call Import again.
func Import(cfg Config) (*Report, error) {
	im := &importer{conversion: newConversion(cfg)}
	return im.finish(im.run())
}

func (im *importer) run() error {
	if err := im.identify(); err != nil {
		return err
	}
	switch used, err := im.lock(); {
	case err != nil:
		return err
	case used != "" && !im.Check:
		return im.inUse(used)
	case used != "":
		im.running = true
		im.report.warn("the node is running, so the check covers only the files that do not change during it")
	}
	if err := im.checkOwner(); err != nil {
		return err
	}
	if im.report.Unchanged {
		return im.repeat()
	}
	m, err := readKafkaMetadata(im.FS, im.metadata(raftmeta.Folder), im.report.ClusterID, im.Settings.IsController)
	if err != nil {
		im.report.reject("cannot read the metadata log: %v", err)
		return ErrRejected
	}
	im.image = m.image
	if im.Settings.Mixed {
		checkJoin(m.image, im.Settings, im.report)
	} else {
		checkMetadata(m.image, im.Settings, im.report)
	}
	var dirs []*logDir
	for _, path := range im.logDirs() {
		d, err := im.surveyDir(path)
		if err != nil {
			return err
		}
		dirs = append(dirs, d)
	}
	if err := im.report.err(); err != nil || im.Check {
		return err
	}
	return im.convert(dirs)
}

// checkOwner checks that the node belongs to Kafka, or that it has been imported already.
func (im *importer) checkOwner() error {
	state, stateErr := ReadState(im.FS, im.Settings.MetadataDir)
	kafkaLog, kafkaErr := im.hasKafkaLog()
	raftLog, raftErr := raftmeta.HasFiles(im.FS, im.Settings.MetadataDir)
	exporting, err := exists(im.FS, im.metadata(identity.ExportingName))
	switch err := errors.Join(stateErr, kafkaErr, raftErr, err); {
	case err != nil:
		return err
	case exporting:
		im.report.reject("an export of this node is incomplete: run 'moldau export-to-kafka' again")
	case kafkaLog && state.Imported:
		im.report.reject("Kafka was started after the import, and has created another metadata log: if Moldau has run since the import, its metadata is in %s, so keep a copy; to import again, move that directory away", im.metadata(raftmeta.Folder))
	case kafkaLog:
	case state.Imported || raftLog || im.properties[im.Settings.MetadataDir].Unvoted:
		if im.report.Unchanged = true; !im.Check { // a killed process may not have synced its rename
			return syncDir(im.FS, im.Settings.MetadataDir)
		}
	default:
		im.report.reject("%s has no Kafka metadata log: set metadata.log.dir to the directory that has %s", im.Settings.MetadataDir, raftmeta.Folder)
	}
	return im.report.err()
}

// convert changes the directories. Only the commit prevents Kafka from using them.
func (im *importer) convert(dirs []*logDir) error {
	clean := true
	for _, d := range dirs {
		if err := im.convertDir(d); err != nil {
			return fmt.Errorf("convert %s: %w", d.path, err)
		}
		clean = clean && d.clean
	}
	for _, dir := range im.dirs() {
		p := im.properties[dir]
		if p.DirectoryID.IsZero() { // Kafka before 3.7
			p.DirectoryID = kafka.NewUUID(im.Entropy)
		}
		p.Unvoted = dir == im.Settings.MetadataDir
		// The file sync guarantees that a power loss leaves the node's identity readable. The new entry
		// is rebuildable: a second run writes it again, and removeAll syncs it before the commit.
		if err := vfs.ReplaceFile(im.FS, dir, identity.PropertiesName, p.Encode()); err != nil {
			return err
		}
		if err := removeAll(im.FS, dir, bootstrapName); err != nil {
			return err
		}
	}
	if err := im.storeMode(); err != nil {
		return err
	}
	if err := im.sealMetadata(clean); err != nil {
		return err
	}
	err := im.commit(raftmeta.Folder, importedDir)
	if err != nil {
		return err
	}
	return im.lockOutKafka()
}

// sealMetadata makes Kafka's metadata log durable, and records how Kafka shut down.
func (im *importer) sealMetadata(clean bool) error {
	dir := im.metadata(raftmeta.Folder)
	infos, err := im.FS.List(dir)
	if err != nil {
		return err
	}
	for _, info := range infos {
		if info.Dir {
			continue
		}
		// Kafka makes its checkpoints read-only, after it has synced them.
		if err := syncFile(im.FS, dir+"/"+info.Name, -1); err != nil && !errors.Is(err, fs.ErrPermission) {
			return err
		}
	}
	if clean {
		return removeAll(im.FS, dir, uncleanFile)
	}
	// The syncs guarantee that a committed import never hides an unclean shutdown.
	return vfs.ReplaceFile(im.FS, dir, uncleanFile, []byte("Kafka did not shut down cleanly.\n"))
}

// syncFile guarantees that a file is durable. It first truncates the file unless size is negative.
func syncFile(fsys vfs.FS, path string, size int64) error {
	f, err := fsys.Open(path)
	if err != nil {
		return err
	}
	if size >= 0 {
		err = f.Truncate(size)
	}
	if err == nil {
		err = f.Sync() // guarantee: everything that Kafka wrote is durable before Moldau relies on it
	}
	return errors.Join(err, f.Close())
}
