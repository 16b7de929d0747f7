package convert

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/disk/vfs"
)

// State is a node's state between its import and the completion of its first start.
type State struct {
	Imported bool
	// Unclean is set if Kafka did not shut down cleanly, so that whole replicas may be missing.
	Unclean bool
}

// ReadState returns the state of the node with the given metadata directory.
func ReadState(fsys vfs.FS, dir string) (s State, err error) {
	if s.Imported, err = exists(fsys, dir+"/"+importedDir); s.Imported {
		s.Unclean, err = exists(fsys, dir+"/"+importedDir+"/"+uncleanFile)
	}
	return s, err
}

// Complete removes Kafka's metadata log from a node whose cluster has committed the imported
// metadata. It also finishes an interrupted removal.
func Complete(fsys vfs.FS, dir string, s State) error {
	if s.Imported {
		if err := fsys.Rename(dir+"/"+importedDir, dir+"/"+obsoleteDir); err != nil {
			return err
		}
		if err := syncDir(fsys, dir); err != nil {
			return err
		}
	} else if found, err := exists(fsys, dir+"/"+obsoleteDir); !found {
		return err
	}
	return removeAll(fsys, dir, obsoleteDir)
}

// Copy is an imported controller's copy of Kafka's metadata.
type Copy struct {
	// Log identifies the end of the copy.
	Log raftmeta.ImportedLog
	// Voters are Kafka's voters.
	Voters []config.Voter

	metadata *kafkaMetadata
	settings *config.Broker
}

// ReadCopy reads the metadata of a controller that is in the imported state.
func ReadCopy(fsys vfs.FS, set *config.Broker, clusterID string) (*Copy, error) {
	m, err := readKafkaMetadata(fsys, set.MetadataDir+"/"+importedDir, clusterID, true)
	if err != nil {
		return nil, fmt.Errorf("read the imported metadata: %w", err)
	}
	c := &Copy{Log: raftmeta.ImportedLog{ClusterID: clusterID, End: m.image.Offset() + 1, Epoch: m.image.Epoch()}, metadata: m, settings: set}
	for _, v := range m.voters {
		if len(v.Endpoints) == 0 {
			return nil, fmt.Errorf("the imported metadata has no address for voter %d", v.ID)
		}
		c.Voters = append(c.Voters, config.Voter{ID: v.ID, Host: v.Endpoints[0].Host, Port: int(v.Endpoints[0].Port)})
	}
	if c.Voters == nil {
		c.Voters = set.Voters
	}
	return c, nil
}

// Image converts the copy to the first image of the Moldau cluster.
func (c *Copy) Image() (*metaimage.Image, error) {
	if c.metadata.image.MetadataVersion() == 0 {
		return nil, errors.New("no voter has any imported metadata")
	}
	return importedImage(c.metadata, c.settings)
}
