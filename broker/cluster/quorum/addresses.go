package quorum

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/batch"
)

// resolve returns the addresses of a server, most likely first. After a start, the image contains
// only the newest snapshot until there is an active controller. The election may need voters that
// registered or moved after that snapshot, so resolve also reads registrations from the log.
func (q *Quorum) resolve(p raftmeta.Peer) ([]string, error) {
	if q.cfg.Addresses == nil {
		return nil, fmt.Errorf("no known address for %s", p)
	}
	known := q.cfg.Addresses(p.Node)
	select {
	case <-q.replayed:
		if len(known) > 0 {
			return known, nil
		}
	default: // the known addresses may be stale
	}
	loggedAddresses, err := q.loggedAddresses.addresses(q.cfg.Store.Log, p.Node)
	if err != nil && len(known) > 0 {
		return known, nil
	}
	list := slices.Clone(loggedAddresses)
	for _, address := range known {
		if !slices.Contains(list, address) {
			list = append(list, address)
		}
	}
	return list, err
}

// ErrVoterLocked means that the node is one of several voters, but that its address cannot be read
// because the store is encrypted.
var ErrVoterLocked = errors.New("the voter's metadata log is encrypted")

// Expected returns the address at which the other voters expect to reach the store's owner, which
// is the address in its newest registration. Call it before a Quorum runs on the store. It returns
// "" if there are no other voters.
func Expected(store *raftmeta.Store, clusterID string, self raftmeta.Peer) (string, error) {
	servers, err := store.Servers()
	if err != nil {
		return "", err
	}
	votes, id := 0, raftmeta.ServerID(self.Node, self.Directory)
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			votes++
		}
	}
	if votes < 2 || !slices.ContainsFunc(servers, func(s raft.Server) bool { return s.ID == id && s.Suffrage == raft.Voter }) {
		return "", nil
	}
	if locked, err := store.Locked(); err != nil || locked {
		return "", cmp.Or(err, ErrVoterLocked)
	}
	var log loggedAddresses
	list, err := log.addresses(store.Log, self.Node)
	if err != nil {
		return "", err
	}
	if len(list) > 0 {
		return list[0], nil
	}
	img, err := store.Snapshots.Image(clusterID)
	if err != nil || img == nil {
		return "", err
	}
	if c := img.Controller(self.Node); c != nil && len(c.EndPoints) > 0 {
		return net.JoinHostPort(c.EndPoints[0].Host, strconv.Itoa(int(c.EndPoints[0].Port))), nil
	}
	return "", nil
}

// Peers returns the other nodes in the newest Raft configuration, with their controller addresses
// if known. A node that was removed from the configuration does not learn from a leader what is
// committed, so after a start its image may not contain them.
func (q *Quorum) Peers() map[int32][]string {
	servers, _ := q.inst.Load().servers()
	out := map[int32][]string{}
	for _, s := range servers {
		if node, directory, err := raftmeta.ParseServerID(s.ID); err == nil && node != q.cfg.Machine.NodeID {
			out[node], _ = q.resolve(raftmeta.Peer{Node: node, Directory: directory})
		}
	}
	return out
}

// loggedAddresses caches the controller registrations in the log, including uncommitted ones. A
// wrong address costs only a connection attempt, because the peer identifies itself.
type loggedAddresses struct {
	mu   sync.Mutex
	upTo uint64 // the last index read
	at   map[int32][]string
}

func (l *loggedAddresses) addresses(log *raftmeta.LogStore, node int32) ([]string, error) {
	first, firstErr := log.FirstIndex()
	last, err := log.LastIndex()
	if err := errors.Join(firstErr, err); err != nil {
		return nil, err
	}
	codecs := metarecord.NewCodecs()
	for index := max(first, l.next(last)); index <= last; index++ {
		found, err := registrations(log, index, codecs)
		if err != nil {
			return nil, err
		}
		l.take(index, found)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.at[node], nil
}

// next returns the first unread index. After a truncation it restarts from the beginning.
func (l *loggedAddresses) next(last uint64) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if last < l.upTo {
		l.upTo = 0
	}
	return l.upTo + 1
}

// take records the registrations in an entry. Several goroutines may read the same entry.
func (l *loggedAddresses) take(index uint64, found []*metarecord.RegisterController) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.upTo = index
	for _, r := range found {
		var list []string
		for _, e := range r.EndPoints {
			list = append(list, net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
		}
		if l.at == nil {
			l.at = map[int32][]string{}
		}
		l.at[r.ControllerID] = list
	}
}

// registrations returns the controller registrations in one log entry, or none if the entry has
// been truncated or compacted.
func registrations(log *raftmeta.LogStore, index uint64, codecs *batch.Codecs) (found []*metarecord.RegisterController, err error) {
	var entry raft.Log
	if err := log.GetLog(index, &entry); err != nil || entry.Type != raft.LogCommand {
		return nil, nil // GetLog does not return on any other failure
	}
	e, err := raftmeta.ParseEntry(entry.Data)
	if err != nil {
		return nil, err
	}
	b, _, err := metarecord.DecodeBatch(e.Batch, codecs)
	if err != nil {
		return nil, err
	}
	for _, record := range b.Records {
		if r, ok := record.(*metarecord.RegisterController); ok {
			found = append(found, r)
		}
	}
	return found, nil
}
