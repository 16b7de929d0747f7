// Package formatted stores the result of kafka-storage format until the node has started.
//
// Formatting gives a node no identity. It only records the initial controllers and the initial users
// in each log directory. The first start creates the identity as it does for empty directories, with
// all checks of package identity. See docs/adr/0046-kafka-storage-format.md.
package formatted

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/config"
)

// Name is the name of the file in a log directory.
const Name = "moldau.format"

const version = 1

// Plan is the content of the file.
type Plan struct {
	Version int
	NodeID  int32
	// Standalone makes the node bootstrap a cluster alone.
	Standalone bool
	// Voters is the value of controller.quorum.voters for the first start, or "".
	Voters string
	// Users is set only in the metadata directory.
	Users []broker.InitialUser
}

// Directories returns the node's log directories and its metadata directory, sorted.
func Directories(cfg *config.Broker) []string {
	return slices.Compact(slices.Sorted(slices.Values(append([]string{cfg.MetadataDir}, cfg.LogDirs...))))
}

// InUse reports whether a node has started on a directory.
func InUse(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, identity.PropertiesName))
	return err == nil
}

// Write creates a directory and its file. Only the owner can read the file, because a salted
// password is enough to authenticate.
func Write(dir string, p Plan) error {
	p.Version = version
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	file, err := os.OpenFile(filepath.Join(dir, Name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	// The file needs no sync, because it is rebuildable: no node has started, and the operator can
	// format again.
	_, err = file.Write(append(text, '\n'))
	return errors.Join(err, file.Close())
}

// Read returns the plan of a directory. ok is false if the directory has none.
func Read(dir string) (p Plan, ok bool, err error) {
	path := filepath.Join(dir, Name)
	if _, err := os.Lstat(path); err != nil { // startup reports a directory that cannot be read
		return p, false, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return p, false, fmt.Errorf("%w: run kafka-storage format as the user that runs the node", err)
	}
	if json.Unmarshal(text, &p) != nil || p.Version != version {
		return p, false, fmt.Errorf("%s is corrupt or has an unknown version: delete it, and run kafka-storage format again", path)
	}
	return p, true, nil
}

// Apply returns the properties for a first start. cfg is the result of the unchanged properties.
func (p Plan) Apply(cfg *config.Broker, properties []config.Property) []config.Property {
	if p.Voters == "" && (!p.Standalone || len(cfg.Join) == 0 && !cfg.JoinsItself()) {
		return properties
	}
	properties = slices.DeleteFunc(slices.Clone(properties), func(p config.Property) bool { return p.Name == "controller.quorum.bootstrap.servers" })
	if p.Voters == "" || len(cfg.Voters) > 0 {
		return properties
	}
	return append(properties, config.Property{Name: "controller.quorum.voters", Value: p.Voters})
}

// Remove deletes the files of a node that has started.
func Remove(cfg *config.Broker) (err error) {
	for _, dir := range Directories(cfg) {
		if InUse(dir) {
			if cause := os.Remove(filepath.Join(dir, Name)); !errors.Is(cause, fs.ErrNotExist) {
				err = errors.Join(err, cause)
			}
		}
	}
	return err
}
