package identity

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/vfs"
)

// ErrRefused is wrapped by the errors for directories that a node must not start on. Their messages
// give the reason and the remedy. Test for it with errors.Is.
var ErrRefused = errors.New("cannot start")

// Config identifies the node and its directories.
type Config struct {
	FS      vfs.FS
	Entropy clock.Entropy
	NodeID  int32
	// LogDirs are the log directories in configuration order.
	LogDirs []string
	// MetadataDir holds the metadata log. It may be one of LogDirs.
	MetadataDir string
	// Controller is set if the node is or may become a voter, and therefore stores Raft files.
	Controller bool
	// Told is set if the metadata directory's ID is sent to other nodes before the cluster is
	// known. The ID must then be durable first.
	Told bool
	// Mixed is set if the node is a broker in an Apache Kafka cluster.
	Mixed bool
}

// Directory is a log directory and its identity.
type Directory struct {
	Path string
	ID   kafka.UUID // zero if Offline is set
	// Offline is the reason why the directory cannot be used, or nil. It affects only the
	// directory's own partitions.
	Offline error
}

// Identity identifies a node and its directories.
type Identity struct {
	ClusterID string
	NodeID    int32
	// Metadata is the metadata directory's ID.
	Metadata kafka.UUID
	// Directories corresponds to Config.LogDirs, in the same order.
	Directories []Directory
	// First is set on the node's first start.
	First bool
}

// Open determines the node's identity. It assigns IDs to directories that are new to an existing
// node, and returns an error that wraps ErrRefused if the node must not start on its directories.
//
// On a first start, Open generates the IDs and calls cluster to obtain the cluster ID. The Identity
// passed to cluster contains a new cluster ID, which the node uses if it bootstraps the cluster.
// Open writes meta.properties only after cluster returns, so cluster must make everything else
// durable that a first start needs, such as the initial Raft configuration.
func Open(cfg Config, cluster func(Identity) (clusterID string, err error)) (Identity, error) {
	if cfg.FS == nil || cfg.Entropy == nil || len(cfg.LogDirs) == 0 || cfg.MetadataDir == "" {
		return Identity{}, errors.New("identity: file system, entropy and directories are required")
	}
	dirs, meta := surveyAll(cfg)
	id, err := check(cfg, dirs)
	if err != nil {
		return Identity{}, err
	}
	createMissing(cfg.FS, dirs)
	if meta.offline != nil {
		return Identity{}, fmt.Errorf("metadata log directory: %w", meta.offline)
	}
	switch {
	case !meta.hasProps && meta.raft:
		if err := resetFirstStart(cfg, dirs, meta); err != nil {
			return Identity{}, err
		}
		fallthrough
	case !meta.hasProps && id.ClusterID == "":
		id, err = first(cfg, dirs, cluster)
	}
	if err == nil && cfg.Controller && meta.properties.Unvoted {
		err = createLog(cfg, meta)
	}
	if err != nil {
		return Identity{}, err
	}
	return complete(cfg, dirs, id)
}

// createLog creates the metadata log of a node that has so far been only a broker. Once
// meta.properties no longer marks the log as absent, the log must exist at every start.
func createLog(cfg Config, meta *dirContents) error {
	st, err := raftmeta.OpenStore(raftmeta.StoreConfig{FS: cfg.FS, Clock: stopped{}, LogDir: meta.path})
	if err != nil {
		return err
	}
	if err := st.Close(); err != nil {
		return err
	}
	return writeProperties(cfg, meta, meta.properties.ClusterID, meta.properties.DirectoryID)
}

// surveyAll inspects every directory. The metadata directory is first in the result.
func surveyAll(cfg Config) (dirs []dirContents, meta *dirContents) {
	dirs = append(dirs, inspectDir(cfg.FS, cfg.MetadataDir))
	for _, path := range cfg.LogDirs {
		if path != cfg.MetadataDir {
			dirs = append(dirs, inspectDir(cfg.FS, path))
		}
	}
	return dirs, &dirs[0]
}

func reject(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrRefused, fmt.Sprintf(format, args...))
}

// createMissing creates the directories that do not exist.
func createMissing(fsys vfs.FS, dirs []dirContents) {
	for i := range dirs {
		if d := &dirs[i]; d.missing {
			if err := fsys.MkdirAll(d.path); err != nil {
				d.offline = fmt.Errorf("log directory %s: %w", d.path, err)
			}
		}
	}
}

// Check returns the errors of Open that the directories alone reveal: that another node, another
// cluster or Apache Kafka has used them, or that the metadata log is missing. It writes nothing, so
// a node can call it before it creates a directory or a lock file.
func Check(cfg Config) error {
	dirs, _ := surveyAll(cfg)
	_, err := check(cfg, dirs)
	return err
}

// FormerController returns the node's identity if it has run as a controller on these directories
// and still has its metadata log. It writes nothing. It returns false for directories that Open
// would reject.
func FormerController(cfg Config) (id Identity, ok bool) {
	dirs, meta := surveyAll(cfg)
	id, err := check(cfg, dirs)
	id.Metadata = meta.properties.DirectoryID
	return id, err == nil && meta.offline == nil && meta.hasProps && meta.raft
}

func check(cfg Config, dirs []dirContents) (Identity, error) {
	if err := rejectKafka(dirs); err != nil {
		return Identity{}, err
	}
	id, err := agree(cfg, dirs)
	if err != nil {
		return Identity{}, err
	}
	if err := rejectOtherMode(cfg, dirs); err != nil {
		return Identity{}, err
	}
	if err := rejectUnrelated(dirs); err != nil {
		return Identity{}, err
	}
	return id, rejectMisplaced(cfg, dirs, id)
}

// rejectUnrelated rejects a new directory that is used for something else, if the node would delete
// some of its files as leftovers of its own. A directory with a partition is rejected later, with
// an error that names the missing file.
func rejectUnrelated(dirs []dirContents) error {
	for _, d := range dirs {
		if d.hasProps || d.unrelated == "" || d.partition != "" {
			continue
		}
		restore := ""
		if d.ours || d.raft {
			restore = fmt.Sprintf("; if a node has used this directory, restore its %s from a backup", PropertiesName)
		}
		return reject("%s contains files that do not belong to a node, such as %s: use --data (log.dirs) to give the node its own directory, which is created if necessary%s", d.path, d.unrelated, restore)
	}
	return nil
}

// rejectMisplaced rejects a controller's metadata directory without a metadata log if the node has
// or had such a log. Without metadata.log.dir, the metadata directory is the first of log.dirs,
// whose order may have changed.
func rejectMisplaced(cfg Config, dirs []dirContents, id Identity) error {
	meta := &dirs[0]
	if !cfg.Controller || meta.raft || meta.offline != nil {
		return nil
	}
	for _, d := range dirs[1:] {
		if d.raft {
			return reject("this node's metadata log is in %s, not in %s: set metadata.log.dir=%s, or list that directory first in log.dirs again",
				d.path, meta.path, d.path)
		}
	}
	if id.ClusterID == "" || meta.properties.Unvoted {
		return nil
	}
	return reject("%s has no metadata log, but the log directories belong to node %d of cluster %s: "+
		"if a disk is not mounted, mount it; if the log is elsewhere, set metadata.log.dir to its directory; if it is lost and the cluster has other controllers, "+
		"move the node's log directories away, start the node, and make it a voter again with 'moldau cluster quorum replace %d'",
		meta.path, id.NodeID, id.ClusterID, id.NodeID)
}

// rejectKafka rejects directories that Apache Kafka has used, even if Moldau used them first.
// Kafka's metadata log would contradict Moldau's.
func rejectKafka(dirs []dirContents) error {
	for _, d := range dirs {
		if d.exporting {
			return reject("the export of %s to Apache Kafka is incomplete: run 'moldau export-to-kafka' again", d.path)
		}
		if d.kafkaFile != "" {
			return reject("%s contains an Apache Kafka metadata log (%s): to convert the node, stop its cluster and run 'moldau import'",
				d.path, d.kafkaFile)
		}
		if d.hasProps && d.properties.DirectoryID.IsZero() {
			return reject("%s/%s has no directory.id, because Apache Kafka before 3.7 wrote it: to convert the node, stop its cluster and run 'moldau import'",
				d.path, PropertiesName)
		}
	}
	return nil
}

// agree returns the identity recorded in the directories, and checks that they all agree.
func agree(cfg Config, dirs []dirContents) (id Identity, err error) {
	id.NodeID = cfg.NodeID
	from, owners := "", map[kafka.UUID]string{}
	for _, d := range dirs {
		if !d.hasProps {
			continue
		}
		p := d.properties
		if p.NodeID != cfg.NodeID {
			return id, reject("%s belongs to node %d, but this is node %d", d.path, p.NodeID, cfg.NodeID)
		}
		if id.ClusterID != "" && p.ClusterID != id.ClusterID {
			return id, reject("%s belongs to cluster %s, %s to cluster %s", from, id.ClusterID, d.path, p.ClusterID)
		}
		if other, ok := owners[p.DirectoryID]; ok {
			return id, reject("%s and %s have the same directory.id %s: one is a copy of the other", other, d.path, p.DirectoryID)
		}
		owners[p.DirectoryID] = d.path
		if from == "" {
			from, id.ClusterID = d.path, p.ClusterID
		}
	}
	return id, nil
}

// resetFirstStart prepares for another first start if an earlier one was interrupted before
// anything was acknowledged.
func resetFirstStart(cfg Config, dirs []dirContents, meta *dirContents) error {
	missing := meta.path + "/" + PropertiesName
	for _, d := range dirs {
		if d.partition != "" || d.hasProps {
			return reject("%s is missing, but %s is in use: restore the file from a backup", missing, d.path)
		}
	}
	only, err := onlyBootstrap(cfg, meta.path)
	if err != nil {
		return fmt.Errorf("%s is missing: %w", missing, err)
	}
	if !only {
		return reject("%s is missing, but the metadata log in its directory is in use: restore the file from a backup", missing)
	}
	return raftmeta.Erase(cfg.FS, meta.path)
}

func onlyBootstrap(cfg Config, dir string) (only bool, err error) {
	st, err := raftmeta.OpenStore(raftmeta.StoreConfig{FS: cfg.FS, Clock: stopped{}, LogDir: dir})
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, st.Close()) }()
	return st.OnlyBootstrap(), nil
}

// first generates the IDs of a new node and finds its cluster.
func first(cfg Config, dirs []dirContents, cluster func(Identity) (string, error)) (Identity, error) {
	for _, d := range dirs {
		if d.partition != "" {
			return Identity{}, reject("%s/%s is missing, but partition directory %s exists: restore the file from a backup",
				d.path, PropertiesName, d.partition)
		}
	}
	directory, err := firstDirectoryID(cfg)
	if err != nil {
		return Identity{}, err
	}
	id := Identity{ClusterID: kafka.NewUUID(cfg.Entropy).String(), NodeID: cfg.NodeID, Metadata: directory, First: true}
	if id.ClusterID, err = cluster(id); err != nil {
		return Identity{}, err
	}
	err = writeProperties(cfg, &dirs[0], id.ClusterID, directory)
	return id, err
}

// firstDirectoryID returns the metadata directory's ID: the one already sent to other nodes, or a
// new one.
func firstDirectoryID(cfg Config) (kafka.UUID, error) {
	if cfg.Told {
		return DirectoryID(cfg, cfg.MetadataDir)
	}
	if id, ok, err := readDirectory(cfg.FS, cfg.MetadataDir); err != nil || ok {
		return id, err
	}
	return kafka.NewUUID(cfg.Entropy), nil
}

// writeProperties durably marks a directory as belonging to the node.
func writeProperties(cfg Config, d *dirContents, clusterID string, directory kafka.UUID) error {
	if err := syncAncestors(cfg.FS, d.path); err != nil {
		return err
	}
	p := Properties{ClusterID: clusterID, NodeID: cfg.NodeID, DirectoryID: directory, Unvoted: !cfg.Controller && d.path == cfg.MetadataDir}
	// Guarantee: the directory's identity is durable before anything in it is acknowledged.
	if err := vfs.ReplaceFile(cfg.FS, d.path, PropertiesName, p.Encode()); err != nil {
		return fmt.Errorf("write %s/%s: %w", d.path, PropertiesName, err)
	}
	d.properties, d.hasProps = p, true
	return nil
}

// complete assigns IDs to new directories and adds all directories to the identity.
func complete(cfg Config, dirs []dirContents, id Identity) (Identity, error) {
	byPath := map[string]*dirContents{}
	for i := range dirs {
		d := &dirs[i]
		byPath[d.path] = d
		if d.offline != nil || d.hasProps {
			continue
		}
		if d.partition != "" {
			return id, reject("%s/%s is missing, but partition directory %s exists: restore the file from a backup",
				d.path, PropertiesName, d.partition)
		}
		if err := writeProperties(cfg, d, id.ClusterID, kafka.NewUUID(cfg.Entropy)); err != nil {
			if i == 0 {
				return id, err
			}
			d.offline = err
		}
	}
	id.Metadata = dirs[0].properties.DirectoryID
	for _, path := range cfg.LogDirs {
		d := byPath[path]
		if d.offline != nil {
			id.Directories = append(id.Directories, Directory{Path: path, Offline: d.offline})
			continue
		}
		id.Directories = append(id.Directories, Directory{Path: path, ID: d.properties.DirectoryID})
	}
	return id, nil
}

// stopped is a clock that never advances, for a store that is only inspected.
type stopped struct{ clock.Clock }

// Mono always returns 0.
func (stopped) Mono() clock.Mono { return 0 }
