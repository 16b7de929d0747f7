package identity

import (
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/disk/vfs"
)

// Names of the identity files.
const (
	PropertiesName = "meta.properties"  // Kafka's file with the cluster, node and directory IDs
	DirectoryName  = "moldau.directory" // Moldau's file with the directory ID, before the cluster ID is known
)

// propertiesBytesMax is the maximum size of either file.
const propertiesBytesMax = 64 << 10

// propertiesVersion is Kafka's version of meta.properties in KRaft mode.
const propertiesVersion = 1

// directoryVersion is the version of moldau.directory.
const directoryVersion = 1

// Properties are the contents of meta.properties.
type Properties struct {
	ClusterID   string
	NodeID      int32
	DirectoryID kafka.UUID // zero in files written by Kafka before 3.7
	// Unvoted is set if the directory has never had a metadata log under this ID, because its node
	// was not a controller. The node cannot have voted, so it may create a new log.
	Unvoted bool
}

// unvotedLine represents Unvoted in meta.properties. Kafka ignores it.
const unvotedLine = "moldau.metadata.log=none"

// Encode returns the contents of the file.
func (p Properties) Encode() []byte {
	text := fmt.Appendf(nil, "version=%d\ncluster.id=%s\nnode.id=%d\ndirectory.id=%s\n",
		propertiesVersion, p.ClusterID, p.NodeID, p.DirectoryID)
	if p.Unvoted {
		text = append(text, unvotedLine+"\n"...)
	}
	return text
}

// ErrZooKeeper means that a broker in ZooKeeper mode wrote meta.properties.
var ErrZooKeeper = errors.New(`version "0": only version 1 (KRaft) is supported; if the file is corrupt, restore it from a backup`)

// ParseProperties parses the contents of a meta.properties file.
func ParseProperties(text []byte) (p Properties, err error) {
	values, err := parseLines(text)
	if err != nil {
		return p, err
	}
	if v := values["version"]; v == "0" {
		return p, ErrZooKeeper
	} else if v != strconv.Itoa(propertiesVersion) {
		return p, fmt.Errorf("version %q: only version %d (KRaft) is supported; if the file is corrupt, restore it from a backup", v, propertiesVersion)
	}
	node, err := strconv.ParseInt(values["node.id"], 10, 32)
	if err != nil || node < 0 {
		return p, fmt.Errorf("node.id %q is not a valid node id", values["node.id"])
	}
	if p.ClusterID = values["cluster.id"]; p.ClusterID == "" {
		return p, errors.New("cluster.id is missing")
	}
	p.NodeID = int32(node)
	key, none, _ := strings.Cut(unvotedLine, "=")
	p.Unvoted = values[key] == none
	if text, ok := values["directory.id"]; ok {
		if p.DirectoryID, err = kafka.ParseUUID(text); err != nil {
			return p, fmt.Errorf("directory.id: %w", err)
		}
	}
	return p, nil
}

// parseLines parses the subset of the Java properties format that these files use.
func parseLines(text []byte) (map[string]string, error) {
	values := map[string]string{}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' || line[0] == '!' {
			continue
		}
		key, value, ok := strings.Cut(line, "=")
		if !ok {
			return nil, fmt.Errorf("line %q has no '='", line)
		}
		values[strings.TrimSpace(key)] = strings.TrimSpace(value)
	}
	return values, nil
}

// readProperties reads meta.properties in dir. ok is false if the file does not exist.
func readProperties(fsys vfs.FS, dir string) (p Properties, ok bool, err error) {
	text, err := vfs.ReadFile(fsys, dir+"/"+PropertiesName, propertiesBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		return p, false, nil
	}
	if err != nil {
		return p, false, fmt.Errorf("read %s/%s: %w", dir, PropertiesName, err)
	}
	if p, err = ParseProperties(text); err != nil {
		return p, false, fmt.Errorf("%s/%s: %w", dir, PropertiesName, err)
	}
	return p, true, nil
}

// readDirectory reads moldau.directory in dir. ok is false if the file does not exist.
func readDirectory(fsys vfs.FS, dir string) (id kafka.UUID, ok bool, err error) {
	text, err := vfs.ReadFile(fsys, dir+"/"+DirectoryName, propertiesBytesMax)
	if errors.Is(err, fs.ErrNotExist) {
		return id, false, nil
	}
	if err != nil {
		return id, false, fmt.Errorf("read %s/%s: %w", dir, DirectoryName, err)
	}
	values, err := parseLines(text)
	if err == nil && values["version"] != strconv.Itoa(directoryVersion) {
		err = fmt.Errorf("version %q is not supported: this binary supports version %d", values["version"], directoryVersion)
	}
	if err == nil {
		id, err = kafka.ParseUUID(values["directory.id"])
	}
	if err != nil {
		return id, false, fmt.Errorf("%s/%s: %w", dir, DirectoryName, err)
	}
	return id, true, nil
}

// DirectoryID returns the durable ID of dir. If dir has none, DirectoryID generates one and writes
// it to moldau.directory. It is for nodes that send the ID to others before they know their
// cluster.
func DirectoryID(cfg Config, dir string) (kafka.UUID, error) {
	if p, ok, err := readProperties(cfg.FS, dir); err != nil || ok {
		return p.DirectoryID, err
	}
	if id, ok, err := readDirectory(cfg.FS, dir); err != nil || ok {
		return id, err
	}
	if err := syncAncestors(cfg.FS, dir); err != nil {
		return kafka.UUID{}, err
	}
	id := kafka.NewUUID(cfg.Entropy)
	text := fmt.Appendf(nil, "version=%d\ndirectory.id=%s\n", directoryVersion, id)
	// Guarantee: the ID sent to other nodes is durable and never changes.
	if err := vfs.ReplaceFile(cfg.FS, dir, DirectoryName, text); err != nil {
		return id, fmt.Errorf("write %s/%s: %w", dir, DirectoryName, err)
	}
	return id, nil
}
