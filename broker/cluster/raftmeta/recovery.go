package raftmeta

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/historyid"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/disk/vfs"
)

// A recovery starts a new history of the log with a snapshot in a much higher term (ADR 0084). Every
// server of that history has a snapshot with at least that term, and no other server does. A Raft
// connection names the term of its sender's snapshot, and a recovered server rejects a lower one.
// The connection also names the random part of the history ID, because two recoveries can have the same term.

const (
	// fencedName is the file that makes the next start set the log aside.
	fencedName = "moldau.fenced"
	// retiredSuffix is appended to the names of the files that were set aside.
	retiredSuffix = ".fenced"
	// recoveryIndexJump exceeds the number of entries that the lost voters can have in addition.
	recoveryIndexJump = 1 << 32
	// preambleFenced rejects a server of an earlier history. The recovery's term follows, as a u64.
	preambleFenced = 7
)

// Term returns the current term.
func (st *Store) Term() (uint64, error) { return st.Stable.GetUint64([]byte("CurrentTerm")) }

// Recover replaces the log with an image, and makes self the only voter. The snapshot commits that.
// The next OpenStore completes it, so the store must be closed afterwards.
func (st *Store) Recover(img *metaimage.Image, timestamp int64, self Peer) error {
	last, _, err := st.ReadLastEntry()
	if err != nil {
		return err
	}
	index := last + recoveryIndexJump
	sink, err := st.Snapshots.Create(raft.SnapshotVersionMax, index, uint64(img.Epoch()), raft.Configuration{Servers: serversFor([]Peer{self})}, index, nil)
	if err != nil {
		return err
	}
	return (&imageSnapshot{img: img, timestamp: timestamp}).Persist(sink)
}

// adoptSnapshotTerm raises the current term to that of a recovery's snapshot.
func (st *Store) adoptSnapshotTerm(current uint64) error {
	if _, term := st.Snapshots.latestEntry(); term > current {
		return st.Stable.SetUint64([]byte("CurrentTerm"), term)
	}
	return nil
}

// Precedes reports whether the store has a log from before the recovery in a term.
func (st *Store) Precedes(recovery uint64) bool {
	index, term := st.Snapshots.latestEntry()
	last, _ := st.Log.LastIndex()
	return index+last > 0 && term < recovery
}

// Fence makes the next OpenStore set the log aside and start with an empty one. The mark is rebuildable,
// because a node without it is fenced again.
func (st *Store) Fence() error {
	const text = "The metadata quorum was recovered without this node. Its next start sets this metadata log aside.\n"
	return vfs.ReplaceFile(st.Snapshots.fsys, st.Snapshots.dir, fencedName, []byte(text))
}

// retireFenced renames the files of a fenced log, and forgets its term. It can be repeated.
func retireFenced(fsys vfs.FS, dir string) error {
	_, err := fsys.Stat(dir + "/" + fencedName)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	infos, err := fsys.List(dir)
	if err == nil {
		// Guarantee (Raft): the mark outlasts a power loss that leaves only a part of the old log.
		err = fsys.SyncDir(dir)
	}
	if err == nil {
		err = forgetTerm(fsys, dir)
	}
	for i := 0; err == nil && i < len(infos); i++ {
		name := infos[i].Name
		if _, segment := parseSegmentName(name); segment || strings.HasSuffix(name, metaSuffix) || strings.HasSuffix(name, checkpointSuffix) {
			err = fsys.Rename(dir+"/"+name, dir+"/"+name+retiredSuffix)
		}
	}
	if err == nil {
		// Guarantee (Raft): no file of the old log reappears once the mark is gone.
		err = fsys.SyncDir(dir)
	}
	if err == nil {
		err = fsys.Remove(dir + "/" + fencedName) // OpenStore syncs that before the new log begins
	}
	if err != nil {
		return fmt.Errorf("cannot set the fenced metadata log aside: %w", err)
	}
	return nil
}

// historyID returns the history of this server's metadata.
func (s *streamLayer) historyID() (id historyid.ID) {
	if s.cfg.Recovered != nil {
		id.Term = int32(s.cfg.Recovered())
	}
	if s.cfg.HistoryRandom != nil {
		id.Random = s.cfg.HistoryRandom()
	}
	return id
}

// history returns the value that a Raft connection has in place of an incarnation.
func (s *streamLayer) history() (h kafka.UUID) {
	if s.cfg.Store != nil {
		_, term := s.cfg.Store.Snapshots.latestEntry()
		binary.BigEndian.PutUint64(h[:], term)
	}
	binary.BigEndian.PutUint64(h[8:], s.historyID().Random)
	return h
}

// rejectOtherHistory rejects a connection from a server that has missed a recovery, or has had another one.
func (s *streamLayer) rejectOtherHistory(c io.Writer, p *preamble) error {
	own := s.historyID()
	if binary.BigEndian.Uint64(p.incarnation[:]) < uint64(own.Term) {
		_, _ = c.Write(binary.BigEndian.AppendUint64([]byte{preambleFenced}, uint64(own.Term))) // the peer dials again
		return fmt.Errorf("%s is fenced, because the quorum was recovered without it", p.from)
	}
	if own.Random != 0 && binary.BigEndian.Uint64(p.incarnation[8:]) != own.Random {
		_, _ = c.Write([]byte{preambleRejected}) // the connection is closed anyway
		return fmt.Errorf("%s belongs to another recovery of the quorum than this node, whose history is %s", p.from, own)
	}
	return nil
}

// missedRecovery reports whether the response to a claim shows a recovery that this server's log
// precedes. The server must then not vote, because it could form a majority with other former voters.
func (s *streamLayer) missedRecovery(results []queryResult) bool {
	for _, a := range results {
		term := uint64(a.History.Term)
		if a.ClusterID != s.cfg.ClusterID || !s.cfg.Store.Precedes(term) {
			continue
		}
		if s.cfg.OnFenced != nil {
			s.cfg.OnFenced(term)
		}
		return true
	}
	return false
}

// fenced reads the rest of a rejection by rejectOtherHistory.
func (s *streamLayer) fenced(c io.Reader) error {
	var term [8]byte
	if _, err := io.ReadFull(c, term[:]); err != nil {
		return err
	}
	if s.cfg.OnFenced != nil {
		s.cfg.OnFenced(binary.BigEndian.Uint64(term[:]))
	}
	return errors.New("the quorum was recovered without this node")
}
