package convert

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/cluster/keyring"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/vfs"
)

// Names in a node's directories.
const (
	// importedDir is Kafka's metadata log, from the import until the node's first start.
	importedDir = "moldau.imported"
	// obsoleteDir is importedDir while it is being removed.
	obsoleteDir = importedDir + ".deleted"
	// uncleanFile exists in importedDir if Kafka did not shut down cleanly.
	uncleanFile = "moldau.unclean"

	bootstrapName  = "bootstrap.checkpoint"
	kafkaLockFile  = ".lock"
	moldauLockFile = "moldau.lock"
	tmpSuffix      = ".tmp"
)

// fileBytesMax is the maximum size of a file that is read into memory.
const fileBytesMax = 1 << 30

// Config configures a conversion.
type Config struct {
	FS      vfs.FS
	Clock   clock.Clock
	Entropy clock.Entropy
	// Settings are the node's properties.
	Settings *config.Broker
	// Check makes the conversion only report what it would do.
	Check bool
	// Lanes is the number of partitions that are converted concurrently. 0 means 1.
	Lanes int
	// MasterKey, if not nil, allows an export to decrypt the node's data.
	MasterKey keyring.Master
	// Store is the object store from which an export downloads tiered records, or nil.
	Store object.Store
}

// Report describes a conversion.
type Report struct {
	ClusterID string `json:"clusterId"`
	NodeID    int32  `json:"nodeId"`
	// Unchanged is set if an earlier run has completed the conversion.
	Unchanged bool `json:"unchanged"`
	// Replicas and Bytes describe the node's logs. Gaps is the number of offset gaps between their
	// batches. Only an import sets these fields.
	Replicas int   `json:"replicas"`
	Bytes    int64 `json:"bytes"`
	Gaps     int   `json:"gaps"`
	// Warnings describe differences that do not prevent the conversion.
	Warnings []string `json:"warnings"`
	// Problems name everything that cannot be converted.
	Problems []string `json:"problems"`
}

// ErrRejected means that the report lists problems, and that nothing was changed.
var ErrRejected = errors.New("the node cannot be converted")

func (r *Report) warn(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

func (r *Report) reject(format string, args ...any) {
	r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
}

// err returns ErrRejected if there are problems.
func (r *Report) err() error {
	if len(r.Problems) > 0 {
		return ErrRejected
	}
	return nil
}

// conversion is the state that an import and an export share.
type conversion struct {
	Config
	report *Report
	// properties holds the meta.properties of each directory.
	properties map[string]identity.Properties
	locks      []io.Closer
}

func newConversion(cfg Config) *conversion {
	report := &Report{NodeID: cfg.Settings.NodeID, Warnings: []string{}, Problems: []string{}}
	return &conversion{Config: cfg, report: report, properties: map[string]identity.Properties{}}
}

// logDirs returns the directories that hold partitions.
func (c *conversion) logDirs() []string {
	if !c.Settings.IsBroker {
		return nil
	}
	return c.Settings.LogDirs
}

// dirs returns the log directories and the metadata directory.
func (c *conversion) dirs() []string {
	if slices.Contains(c.logDirs(), c.Settings.MetadataDir) {
		return c.logDirs()
	}
	return append(slices.Clone(c.logDirs()), c.Settings.MetadataDir)
}

// metadata returns the path of an entry of the metadata directory.
func (c *conversion) metadata(name string) string { return c.Settings.MetadataDir + "/" + name }

// identify reads every meta.properties, and checks that they all belong to this node.
func (c *conversion) identify() error {
	for _, dir := range c.dirs() {
		path := dir + "/" + identity.PropertiesName
		text, err := vfs.ReadFile(c.FS, path, fileBytesMax)
		if errors.Is(err, fs.ErrNotExist) {
			c.report.reject("%s does not exist: set log.dirs and metadata.log.dir to the node's directories, and mount all of its disks", path)
			continue
		} else if err != nil {
			return err
		}
		p, err := identity.ParseProperties(text)
		switch {
		case errors.Is(err, identity.ErrZooKeeper):
			c.report.reject("%s belongs to a broker in ZooKeeper mode: migrate the cluster to KRaft with Kafka 3.9 first", dir)
		case err != nil:
			c.report.reject("%s: %v", path, err)
		case p.NodeID != c.Settings.NodeID:
			c.report.reject("%s belongs to node %d, but node.id is %d", dir, p.NodeID, c.Settings.NodeID)
		case c.report.ClusterID != "" && p.ClusterID != c.report.ClusterID:
			c.report.reject("%s belongs to cluster %s, but the node's other directories belong to cluster %s", dir, p.ClusterID, c.report.ClusterID)
		default:
			c.report.ClusterID, c.properties[dir] = p.ClusterID, p
		}
	}
	return c.report.err()
}

// lock takes the locks of Kafka and of Moldau. It returns the first directory that a process is
// using, or "". A check creates no lock file.
func (c *conversion) lock() (used string, err error) {
	paths := [][2]string{{c.Settings.MetadataDir, moldauLockFile}}
	for _, dir := range c.dirs() {
		paths = append(paths, [2]string{dir, kafkaLockFile})
	}
	for _, p := range paths {
		path := p[0] + "/" + p[1]
		if found, err := exists(c.FS, path); err != nil {
			return "", err
		} else if c.Check && !found {
			continue
		}
		lock, err := c.FS.Lock(path)
		if errors.Is(err, vfs.ErrLocked) {
			return p[0], nil
		} else if err != nil {
			return "", err
		}
		c.locks = append(c.locks, lock)
	}
	return "", nil
}

// inUse returns the error for a directory that a process has locked.
func (c *conversion) inUse(dir string) error {
	if c.Settings.Mixed || c.isMixed() {
		return fmt.Errorf("%s is in use by a running node: stop this broker", dir)
	}
	return fmt.Errorf("%s is in use by a running node: stop all nodes of the cluster, "+
		"or only the controllers if all brokers run Moldau under Kafka's controllers", dir)
}

// finish releases the locks and returns the result of the conversion.
func (c *conversion) finish(err error) (*Report, error) {
	for _, lock := range c.locks {
		err = errors.Join(err, lock.Close())
	}
	return c.report, err
}

// hasKafkaLog reports whether the node has the metadata log of an Apache Kafka node.
func (c *conversion) hasKafkaLog() (bool, error) {
	if found, err := exists(c.FS, c.metadata(raftmeta.Folder)); !found {
		return false, err
	}
	name, err := identity.KafkaLogFile(c.FS, c.metadata(raftmeta.Folder))
	return name != "", err
}

// commit durably renames an entry of the metadata directory.
func (c *conversion) commit(from, to string) error {
	if err := c.FS.Rename(c.metadata(from), c.metadata(to)); err != nil {
		return err
	}
	return syncDir(c.FS, c.Settings.MetadataDir)
}

func exists(fsys vfs.FS, path string) (bool, error) {
	_, err := fsys.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// syncDir guarantees that all earlier changes to the entries of dir are durable before the next step.
func syncDir(fsys vfs.FS, dir string) error { return fsys.SyncDir(dir) }

// removeAll durably removes entries of a directory, which need not exist.
func removeAll(fsys vfs.FS, dir string, names ...string) error {
	for _, name := range names {
		if err := fsys.RemoveAll(dir + "/" + name); err != nil {
			return err
		}
	}
	return syncDir(fsys, dir)
}
