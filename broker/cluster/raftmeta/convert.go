package raftmeta

import (
	"cmp"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metaimage/published"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// ImportedLog identifies the end of a voter's copy of an Apache Kafka metadata log. It is zero for a
// voter that has no copy.
type ImportedLog struct {
	ClusterID string
	End       int64
	Epoch     int32
}

// Compare orders copies as a KRaft election does.
func (l ImportedLog) Compare(o ImportedLog) int {
	return cmp.Or(cmp.Compare(l.Epoch, o.Epoch), cmp.Compare(l.End, o.End))
}

// importedFormat is the text form of an ImportedLog in the response of a Lobby.
const importedFormat = "imported %d %d %q"

func (l ImportedLog) text() string {
	if l.ClusterID == "" {
		return ""
	}
	return fmt.Sprintf(importedFormat, l.Epoch, l.End, l.ClusterID)
}

func parseImportedLog(text string) (l ImportedLog, err error) {
	if text != "" {
		_, err = fmt.Sscanf(text, importedFormat, &l.Epoch, &l.End, &l.ClusterID)
	}
	return l, err
}

// BootstrapFrom durably records the voters of a new cluster together with its first image. The
// store must have no entries. The other voters receive the image as a snapshot. A call that a crash
// has interrupted can be repeated.
func (st *Store) BootstrapFrom(img *metaimage.Image, timestamp int64, voters []Peer) error {
	key, term := []byte("CurrentTerm"), uint64(img.Epoch())
	current, err := st.Stable.GetUint64(key)
	if err != nil {
		return err
	}
	if err := st.Stable.SetUint64(key, max(current, term)); err != nil {
		return err
	}
	sink, err := st.Snapshots.Create(raft.SnapshotVersionMax, 1, term, raft.Configuration{Servers: serversFor(voters)}, 1, nil)
	if err != nil {
		return err
	}
	return (&imageSnapshot{img: img, timestamp: timestamp}).Persist(sink)
}

// serversFor returns the Raft servers of voters.
func serversFor(voters []Peer) (servers []raft.Server) {
	for _, v := range voters {
		id := ServerID(v.Node, v.Directory)
		servers = append(servers, raft.Server{ID: id, Address: raft.ServerAddress(id)})
	}
	return servers
}

// Voters returns the voters of the newest configuration.
func (st *Store) Voters() (voters []Peer, err error) {
	servers, err := st.Servers()
	if err != nil {
		return nil, err
	}
	for _, s := range servers {
		node, directory, err := ParseServerID(s.ID)
		if err != nil {
			return nil, err
		}
		if s.Suffrage == raft.Voter {
			voters = append(voters, Peer{Node: node, Directory: directory})
		}
	}
	return voters, nil
}

// ReadLastEntry returns the Raft index and term of the last entry, or zeros if there is none.
func (st *Store) ReadLastEntry() (index, term uint64, err error) {
	index, term = st.Snapshots.latestEntry()
	last, _ := st.Log.LastIndex()
	if last <= index {
		return index, term, nil
	}
	var l raft.Log
	err = st.Log.getLog(last, &l)
	return last, l.Term, err
}

// Replay returns the image that the snapshot and all entries lead to, whether or not they are
// committed. It aborts an open transaction. Raft must not be running on the store.
func (st *Store) Replay(clusterID string) (*metaimage.Image, error) {
	img, err := st.Snapshots.Image(clusterID)
	if err != nil {
		return nil, err
	}
	if img == nil {
		img = metaimage.New(clusterID)
	}
	f := &FSM{cfg: FSMConfig{Holder: published.New(img)}, codecs: metarecord.NewCodecs(), next: img.Offset() + 1}
	last, _ := st.Log.LastIndex()
	for index := st.Snapshots.LatestIndex() + 1; index <= last; index++ {
		var l raft.Log
		if err := st.Log.getLog(index, &l); err != nil {
			return nil, err
		}
		if _, err := f.apply([]*raft.Log{&l}); err != nil {
			return nil, err
		}
	}
	if img = f.cfg.Holder.Load(); img.InTransaction() {
		img, _, err = img.Apply([]metarecord.Record{&metarecord.AbortTransaction{}}, img.Offset()+1, img.Epoch())
	}
	return img, err
}
