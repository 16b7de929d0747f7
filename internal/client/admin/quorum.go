package admin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

var (
	// ErrNoQuorum is returned when the quorum cannot be described.
	ErrNoQuorum = errors.New("no active controller responded")
	// ErrQuorumDenied is returned when the caller may not describe the quorum.
	ErrQuorumDenied = errors.New("describing the quorum requires the describe permission on the cluster")
	// ErrAlreadyVoter matches the error for adding a node that is a voter.
	ErrAlreadyVoter = errors.New("the node is already a voter")
	// ErrNotObserver matches the error for adding a node that has not joined the cluster.
	ErrNotObserver = errors.New("the node is not an observer")
)

// Quorum describes the metadata quorum.
type Quorum struct {
	LeaderID      int32           `json:"leaderId"`
	LeaderEpoch   int32           `json:"leaderEpoch"`
	HighWatermark int64           `json:"highWatermark"`
	Voters        []QuorumReplica `json:"currentVoters"`
	Observers     []QuorumReplica `json:"observers"`
	// Dedicated holds the reports of the voters that have no broker.
	Dedicated healthapi.VoterReports `json:"-"`
}

// QuorumReplica is the state of a voter or an observer.
type QuorumReplica struct {
	ReplicaID    int32  `json:"replicaId"`
	DirectoryID  string `json:"replicaDirectoryId"`
	LogEndOffset int64  `json:"logEndOffset"` // -1 if unknown
	Lag          int64  `json:"lag"`          // -1 if unknown
	LastFetch    int64  `json:"lastFetchTimestamp"`
	LastCaughtUp int64  `json:"lastCaughtUpTimestamp"`
	Endpoint     string `json:"endpoint,omitempty"`
	directory    [16]byte
}

// Voter identifies a voter. The same node with a different directory ID is a different voter.
type Voter struct {
	ReplicaID   int32  `json:"replicaId"`
	DirectoryID string `json:"replicaDirectoryId"`
}

// VoterChange lists the completed steps of a quorum change. It is valid even if
// the change returns an error, because a replacement can fail after the removal.
type VoterChange struct {
	Removed *Voter `json:"removed"`
	Added   *Voter `json:"added"`
}

// DescribeQuorum returns the state of the metadata quorum. Only the active
// controller knows that state, so the request uses a short timeout. The error is
// ErrQuorumDenied or ErrNoQuorum.
func (c *Client) DescribeQuorum(ctx context.Context) (*Quorum, error) {
	return c.DescribeQuorumAt(ctx, c.seed)
}

// DescribeQuorumAt is like DescribeQuorum, but does not depend on the first seed broker.
func (c *Client) DescribeQuorumAt(ctx context.Context, to kmsg.Requestor) (*Quorum, error) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic = "__cluster_metadata"
	topic.Partitions = append(topic.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	req.Topics = append(req.Topics, topic)
	ctx, cancel := context.WithTimeout(ctx, BrokerTimeout(c.timeout))
	defer cancel()
	resp, err := req.RequestWith(ctx, to)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, ErrQuorumDenied
	}
	if err != nil || len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		return nil, ErrNoQuorum
	}
	p := resp.Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		return nil, ErrNoQuorum
	}
	endpoints := map[int32]string{}
	for _, n := range resp.Nodes {
		if len(n.Listeners) > 0 {
			endpoints[n.NodeID] = net.JoinHostPort(n.Listeners[0].Host, fmt.Sprint(n.Listeners[0].Port))
		}
	}
	leaderEnd := int64(0)
	for _, s := range p.CurrentVoters {
		if s.ReplicaID == p.LeaderID {
			leaderEnd = s.LogEndOffset
		}
	}
	replicas := func(list []kmsg.DescribeQuorumResponseTopicPartitionReplicaState) []QuorumReplica {
		out := []QuorumReplica{}
		for _, s := range list {
			lag := int64(-1)
			if s.LogEndOffset >= 0 {
				lag = max(0, leaderEnd-s.LogEndOffset)
			}
			out = append(out, QuorumReplica{
				s.ReplicaID, encodeID(s.ReplicaDirectoryID), s.LogEndOffset, lag,
				s.LastFetchTimestamp, s.LastCaughtUpTimestamp, endpoints[s.ReplicaID], s.ReplicaDirectoryID,
			})
		}
		return out
	}
	dedicated := healthapi.VoterReportsIn(&resp.UnknownTags)
	return &Quorum{p.LeaderID, p.LeaderEpoch, p.HighWatermark, replicas(p.CurrentVoters), replicas(p.Observers), dedicated}, nil
}

// VoterIDs returns the sorted node IDs of the voters.
func (q *Quorum) VoterIDs() []int32 {
	var ids []int32
	for _, v := range q.Voters {
		ids = append(ids, v.ReplicaID)
	}
	slices.Sort(ids)
	return ids
}

// Emptied reports whether the node of a voter has lost its metadata directory.
// Such a node fetches as an observer with a new directory ID and cannot vote.
func (q *Quorum) Emptied(voter *QuorumReplica) bool {
	observer := findReplica(q.Observers, voter.ReplicaID, voter)
	return observer != nil && observer.LastFetch > voter.LastFetch
}

// findReplica returns the replica with the given node ID that fetched most
// recently, or nil. If except is not nil, replicas with its directory are skipped.
func findReplica(list []QuorumReplica, id int32, except *QuorumReplica) (found *QuorumReplica) {
	for i := range list {
		s := &list[i]
		if s.ReplicaID == id && (except == nil || s.directory != except.directory) && (found == nil || s.LastFetch > found.LastFetch) {
			found = s
		}
	}
	return found
}

// AddVoter promotes an observer to a voter.
func (c *Client) AddVoter(ctx context.Context, id int32) (change VoterChange, err error) {
	q, err := c.DescribeQuorum(ctx)
	if err != nil {
		return change, err
	}
	if old := findReplica(q.Voters, id, nil); old != nil {
		return change, detailf(ErrAlreadyVoter, "node %d is already a voter, with directory %s", id, old.DirectoryID)
	}
	change.Added, err = c.promote(ctx, q, id)
	return change, err
}

// RemoveVoter removes a voter from the quorum.
func (c *Client) RemoveVoter(ctx context.Context, id int32) (change VoterChange, err error) {
	q, err := c.DescribeQuorum(ctx)
	if err != nil {
		return change, err
	}
	old := findReplica(q.Voters, id, nil)
	if old == nil {
		return change, fmt.Errorf("node %d is not a voter; the voters are %s", id, JoinIDs(q.VoterIDs()))
	}
	change.Removed, err = c.removeVoter(ctx, old)
	return change, err
}

// ReplaceVoter restores the vote of a node that has lost its metadata directory.
// It removes the old voter and adds the node with its new directory ID. If the
// node is not a voter, for example after an interrupted replacement, it is only added.
func (c *Client) ReplaceVoter(ctx context.Context, id int32) (change VoterChange, err error) {
	q, err := c.DescribeQuorum(ctx)
	if err != nil {
		return change, err
	}
	old := findReplica(q.Voters, id, nil)
	if old == nil {
		change.Added, err = c.promote(ctx, q, id)
		return change, err
	}
	replacement := findReplica(q.Observers, id, old)
	if replacement == nil {
		return change, fmt.Errorf("node %d has no replacement for the voter with directory %s: start the node with an empty directory first", id, old.DirectoryID)
	}
	if c.stillFetching(ctx, old) {
		return change, fmt.Errorf("two nodes with ID %d are running: the voter has directory %s and the other has directory %s; stop the wrong one",
			id, old.DirectoryID, replacement.DirectoryID)
	}
	if change.Removed, err = c.removeVoter(ctx, old); err == nil {
		change.Added, err = c.addVoter(ctx, replacement)
	}
	return change, err
}

// promote adds the observer with the given node ID as a voter.
func (c *Client) promote(ctx context.Context, q *Quorum, id int32) (*Voter, error) {
	observer := findReplica(q.Observers, id, nil)
	if observer == nil {
		return nil, detailf(ErrNotObserver, "node %d has not joined the cluster", id)
	}
	return c.addVoter(ctx, observer)
}

// addVoter sends AddRaftVoter. The controller gets a shorter timeout than the
// client, so that its explanation of a failure arrives in time.
func (c *Client) addVoter(ctx context.Context, s *QuorumReplica) (*Voter, error) {
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.VoterID, req.VoterDirectoryID, req.TimeoutMillis = s.ReplicaID, s.directory, int32((c.timeout * 3 / 4).Milliseconds())
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return nil, changeError(err)
	}
	if err := codeError(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	return &Voter{s.ReplicaID, s.DirectoryID}, nil
}

func (c *Client) removeVoter(ctx context.Context, s *QuorumReplica) (*Voter, error) {
	req := kmsg.NewPtrRemoveRaftVoterRequest()
	req.VoterID, req.VoterDirectoryID = s.ReplicaID, s.directory
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return nil, changeError(err)
	}
	if err := codeError(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	return &Voter{s.ReplicaID, s.DirectoryID}, nil
}

// voterFetchInterval is the longest interval between two contacts of a live
// voter with the active controller.
const voterFetchInterval = time.Second

// stillFetching reports whether a voter is still in contact with the active controller.
func (c *Client) stillFetching(ctx context.Context, voter *QuorumReplica) bool {
	select {
	case <-ctx.Done():
	case <-time.After(voterFetchInterval):
	}
	q, err := c.DescribeQuorum(ctx)
	if err != nil {
		return false // the caller's next request reports the failure
	}
	later := findReplica(q.Voters, voter.ReplicaID, nil)
	return later != nil && later.directory == voter.directory && later.LastFetch > voter.LastFetch
}
