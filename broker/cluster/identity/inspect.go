package identity

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
)

// unfinishedSuffix marks files that a node was writing when it stopped. The node removes them at
// startup.
const unfinishedSuffix = ".tmp"

// journalPrefix starts the names of journal files and is followed by a number. A node removes these
// files after it has read them.
const journalPrefix = "moldau.journal-"

// ExportingName is the name of Kafka's new metadata log while a node is being exported.
const ExportingName = "moldau.exporting"

// dirContents describes the contents of one log directory.
type dirContents struct {
	path       string
	missing    bool
	offline    error // set if it cannot be read
	properties Properties
	hasProps   bool
	ours       bool   // it contains a file that only Moldau writes
	partition  string // name of a partition directory, or empty
	unrelated  string // name of an unrelated entry that a node would mistake for its own
	kafkaFile  string // name of a file of Kafka's metadata log, or empty
	raft       bool   // it contains Raft files
	mixed      bool   // it contains MixedName
	switched   bool   // it contains SwitchedName
	exporting  bool   // an export to Kafka is incomplete
}

// inspectDir inspects one log directory, which need not exist. It writes nothing.
func inspectDir(fsys vfs.FS, dir string) (f dirContents) {
	f.path = dir
	infos, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		f.missing = true
		return f
	}
	if err != nil {
		f.offline = fmt.Errorf("log directory %s: %w", dir, err)
		return f
	}
	for _, info := range infos {
		switch {
		case info.Dir && info.Name == raftmeta.Folder:
			if f.kafkaFile, err = KafkaLogFile(fsys, dir+"/"+info.Name); err != nil {
				f.offline = err
				return f
			}
		case info.Dir && info.Name == ExportingName:
			f.exporting = true
		case info.Dir && isPartition(info.Name):
			log, err := holdsLog(fsys, dir+"/"+info.Name)
			if err != nil {
				f.offline = fmt.Errorf("log directory %s: %w", dir, err)
				return f
			}
			if log {
				f.partition = info.Name
			} else {
				f.unrelated = info.Name
			}
		case !info.Dir && isNodeFile(strings.TrimSuffix(info.Name, unfinishedSuffix)):
			f.mixed = f.mixed || info.Name == MixedName
			f.switched = f.switched || info.Name == SwitchedName
			f.ours = f.ours || strings.HasPrefix(info.Name, "moldau.")
		case !info.Dir && (strings.HasSuffix(info.Name, unfinishedSuffix) || strings.HasPrefix(info.Name, journalPrefix)):
			f.unrelated = info.Name
		case !info.Dir && info.Name == "bootstrap.checkpoint" && f.kafkaFile == "":
			f.kafkaFile = info.Name
		}
	}
	if f.raft, err = raftmeta.HasFiles(fsys, dir); err != nil {
		f.offline = err
		return f
	}
	if f.properties, f.hasProps, err = readProperties(fsys, dir); err != nil {
		f.offline = err
	}
	return f
}

// isNodeFile reports whether a node writes a file with this name into a log directory. The name
// must match exactly: an unrelated moldau.log or moldau.txt does not show that the directory
// belongs to a node.
func isNodeFile(name string) bool {
	switch name {
	case PropertiesName, DirectoryName, MixedName, SwitchedName, "moldau.lock", "moldau.marks", "moldau.reserve",
		seglog.CleanShutdownFile, seglog.RecoveryPointFile, seglog.HighWatermarkFile, seglog.LogStartFile, seglog.CleanerFile:
		return true
	}
	number, journal := strings.CutPrefix(name, journalPrefix)
	return journal && number != "" && strings.Trim(number, "0123456789") == ""
}

// syncAncestors makes the names of a directory and its ancestors durable, regardless of which process
// created them. A parent that cannot be opened was not created by this node.
func syncAncestors(fsys vfs.FS, dir string) error {
	for d := path.Clean(dir); d != path.Dir(d); d = path.Dir(d) {
		// Guarantee: a log directory that holds acknowledged data survives a crash.
		err := fsys.SyncDir(path.Dir(d))
		if err == nil || errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) {
			continue
		}
		if d != path.Clean(dir) {
			return nil // an ancestor that cannot be synced cannot have been created just now
		}
		return fmt.Errorf("sync the parent directory of %s: %w", d, err)
	}
	return nil
}

// KafkaLogFile returns the name of a file that identifies a Kafka metadata log. A checkpoint does
// not, because Moldau writes one too.
func KafkaLogFile(fsys vfs.FS, dir string) (string, error) {
	infos, err := fsys.List(dir)
	if err != nil {
		return "", fmt.Errorf("list the metadata log: %w", err)
	}
	for _, info := range infos {
		if strings.HasSuffix(info.Name, ".log") || info.Name == "quorum-state" {
			return raftmeta.Folder + "/" + info.Name, nil
		}
	}
	return "", nil
}

// holdsLog reports whether a directory contains a partition's file or is empty, as a crash may
// leave it.
func holdsLog(fsys vfs.FS, dir string) (bool, error) {
	infos, err := fsys.List(dir)
	if err != nil {
		return false, err
	}
	return len(infos) == 0 || slices.ContainsFunc(infos, func(info vfs.Info) bool {
		_, _, segment := seglog.ParseFileName(info.Name)
		return segment || info.Name == seglog.PartitionMetadataFile || info.Name == seglog.CopyingFile
	}), nil
}

// isPartition reports whether name is that of a partition directory: a topic name, a dash and a
// number. Directories that await deletion are included.
func isPartition(name string) bool {
	if strings.HasSuffix(name, "-delete") || strings.HasSuffix(name, "-stray") || strings.HasSuffix(name, "-future") {
		return true
	}
	i := strings.LastIndexByte(name, '-')
	if i <= 0 || i == len(name)-1 || name == raftmeta.Folder {
		return false
	}
	return strings.Trim(name[i+1:], "0123456789") == ""
}
