package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/internal/convert"
)

// FormImported forms the quorum of a cluster that was imported from Apache Kafka (ADR 0050). The
// node must be a controller. FormImported returns its open store.
func (f *Finder) FormImported(ctx context.Context, id identity.Identity) (*raftmeta.Store, error) {
	set := f.Settings
	store, err := raftmeta.OpenStore(f.Store)
	if err != nil {
		return nil, fmt.Errorf("metadata log: %w", err)
	}
	index, _, err := store.ReadLastEntry()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("metadata log: %w", err), store.Close())
	}
	if index > 0 {
		return store, nil
	}
	own, err := convert.ReadCopy(f.Store.FS, set, id.ClusterID)
	if err == nil && slices.ContainsFunc(own.Voters, func(v config.Voter) bool { return v.ID == set.NodeID }) {
		err = f.compareImported(ctx, id, store, own)
	}
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	return store, nil
}

// compareImported returns when a voter has bootstrapped the cluster. The voter with the newest copy
// of Kafka's metadata does that after all other voters have reported their copies.
func (f *Finder) compareImported(ctx context.Context, id identity.Identity, store *raftmeta.Store, own *convert.Copy) error {
	self := raftmeta.Answer{Self: raftmeta.Peer{Node: id.NodeID, Directory: id.Metadata}, Imported: own.Log}
	ids, queries := []int32{}, map[string]raftmeta.Question{}
	for _, v := range own.Voters {
		ids = append(ids, v.ID)
	}
	for _, v := range own.Voters {
		if v.ID != self.Self.Node {
			queries[v.Address()] = raftmeta.Question{From: self.Self, To: v.ID, Voters: ids}
		}
	}
	f.SetLobby(raftmeta.NewLobby(raftmeta.LobbyConfig{Self: self.Self, Voters: ids, Timeout: bootstrapTimeout, Imported: own.Log}))
	for reported := ""; ctx.Err() == nil; f.Clock.Sleep(bootstrapRetryAfter, ctx.Done()) {
		results, err := f.queryAll(ctx, queries)
		if err != nil {
			return err
		}
		voters, waits := tallyImported(self, results)
		if waits != "" {
			reported = ReportWaiting(f.Events, waits, reported)
			continue
		}
		if voters == nil {
			return nil
		}
		img, err := own.Image()
		if err != nil {
			return err
		}
		return store.BootstrapFrom(img, f.Clock.Wall(), voters)
	}
	return errors.New("stopped while looking for the cluster")
}

// tallyImported evaluates the responses of the other voters. It returns all voters if this node
// must bootstrap the cluster, a reason if it must wait, and neither if the cluster exists. A voter
// without a copy has lost its disk. The copies of a majority contain every committed record.
func tallyImported(self raftmeta.Answer, results []queryResult) (voters []raftmeta.Peer, waits string) {
	cluster, newest, copies := self.Imported.ClusterID, self, 1
	var reasons []string
	for _, a := range results {
		log := a.response.Imported
		switch {
		case a.err != nil:
			reasons = append(reasons, fmt.Sprintf("%s: %v", a.who, a.err))
		case a.response.ClusterID == cluster:
			return nil, ""
		case a.response.ClusterID != "" || log.ClusterID != "" && log.ClusterID != cluster:
			reasons = append(reasons, fmt.Sprintf("%s belongs to cluster %s", a.who, a.response.ClusterID+log.ClusterID))
		case log.ClusterID != "":
			copies++
			if order := log.Compare(newest.Imported); order > 0 || order == 0 && a.response.Self.Node < newest.Self.Node {
				newest = a.response
			}
		}
		voters = append(voters, a.response.Self)
	}
	switch voters = append(voters, self.Self); {
	case len(reasons) > 0:
		return nil, "all voters of the imported cluster: " + strings.Join(reasons, "; ")
	case copies <= len(voters)/2:
		return nil, fmt.Sprintf("a majority of imported voters: only %d of %d have imported metadata", copies, len(voters))
	case newest.Self != self.Self:
		return nil, fmt.Sprintf("node %d, which has the newest imported metadata, to bootstrap the cluster", newest.Self.Node)
	}
	return voters, ""
}
