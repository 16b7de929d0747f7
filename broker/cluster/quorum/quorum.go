package quorum

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/internal/base/inbox"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/net/transport"
)

// Quorum is a running controller role. Create it with New, and stop it with Stop or Kill.
type Quorum struct {
	cfg             Config
	inst            atomic.Pointer[instance] // replaced by the loop
	progress        progress
	loggedAddresses loggedAddresses
	inbox           *inbox.Inbox[message]

	fenced atomic.Bool // see Fence
	ending atomic.Bool
	ended  chan struct{} // closed when end has finished and endErr is set
	endErr error
	done   chan struct{} // closed when the loop has exited

	replayed  chan struct{}  // closed when handled reaches replayEnd
	replayEnd uint64         // Raft index of the last command entry at startup
	helpers   sync.WaitGroup // the snapshot, the voter change and the surveys in progress

	removeOnEnd  func()
	unclean      atomic.Uint64 // see UncleanElections
	activeHint   atomic.Int32  // see NoteActive
	activeHintAt atomic.Int64  // clock.Mono
	elected      chan struct{} // see Elected
}

// Elected returns a channel that is signaled when this or another controller may have become
// active. The channel has capacity 1 and supports one receiver.
func (q *Quorum) Elected() <-chan struct{} { return q.elected }

// Voters returns the number of voters that this node knows, or 0.
func (q *Quorum) Voters() int { return q.inst.Load().voters() }

// HasVote reports whether this node's own log lists it as a voter. A voter that has lost its disk has
// no vote until it is replaced in the quorum.
func (q *Quorum) HasVote() bool {
	return q.inst.Load().votes(raftmeta.Peer{Node: q.cfg.Machine.NodeID, Directory: q.cfg.Directory})
}

// KnowsLeader reports whether this node is the Raft leader or is in contact with the leader.
func (q *Quorum) KnowsLeader() bool {
	_, id := q.inst.Load().raft.LeaderWithID()
	return id != ""
}

// UncleanElections returns the number of committed unclean elections that this node has decided
// since it started, or has found unrecovered when it became active.
func (q *Quorum) UncleanElections() uint64 { return q.unclean.Load() }

// NoteActive records the active controller as seen by this node's broker. Raft reports the leader
// only to voters, so an observer or a removed voter returns this value to clients.
func (q *Quorum) NoteActive(node int32) {
	q.activeHint.Store(node)
	q.activeHintAt.Store(int64(q.cfg.Clock.Mono()))
}

// message is an item in the loop's inbox.
type message interface{ isMessage() }

// request is a request from the controller listener.
type request struct {
	req   kmsg.Request
	reply func(kmsg.Response)
	by    *quota.Payer // whose mutation quota is charged; nil for none
}

// applied reports that committed entries are in the published image.
type applied struct {
	generation int // of the instance that applied them
	entries    []raftmeta.Applied
	handled    uint64 // the last Raft index processed
}

// restored reports that the committed log now starts at the end of a snapshot.
type restored struct {
	generation int
	id         raftmeta.SnapshotID
	installed  bool // the snapshot came from the leader
}

// restartRequest requests a Raft instance with a cluster's timeouts. done is closed when it is
// running.
type restartRequest struct{ done chan struct{} }

// raftStale reports that Raft's view of its log or its voters is wrong. Restarting Raft corrects
// it.
type raftStale struct{ generation int }

// votersChanged reports that the voter change in progress has finished.
type votersChanged struct{}

// snapshotDone reports that the requested snapshot has finished.
type snapshotDone struct{ err error }

// brokerGone reports that a broker's connection broke.
type brokerGone struct {
	broker int32
	epoch  int64
}

// stopping asks the loop to exit. A clean stop waits for in-flight work.
type stopping struct{ clean bool }

func (request) isMessage()        {}
func (applied) isMessage()        {}
func (restored) isMessage()       {}
func (snapshotDone) isMessage()   {}
func (brokerGone) isMessage()     {}
func (stopping) isMessage()       {}
func (restartRequest) isMessage() {}
func (votersChanged) isMessage()  {}
func (raftStale) isMessage()      {}

// New starts Raft on the store and starts the loop. A single voter becomes the active controller
// within milliseconds. The Quorum takes ownership of the store, even if New fails.
func New(cfg Config) (*Quorum, error) {
	if err := cfg.validate(); err != nil {
		return nil, closing(cfg, err)
	}
	q := &Quorum{cfg: cfg, inbox: inbox.New[message](bound.Of("quorum.inbox", inboxLenMax, 1, 8)), done: make(chan struct{}), ended: make(chan struct{}), replayed: make(chan struct{}), elected: make(chan struct{}, 1)}
	q.replayEnd = cfg.Store.Log.LastCommand()
	q.activeHint.Store(-1)
	l := newLoop(q)
	if err := q.startRaft(); err != nil {
		return nil, closing(cfg, err)
	}
	// A failed store terminates Raft's main goroutine. Only a shutdown wakes the goroutines that
	// wait for it, such as a snapshot.
	cfg.Store.Guard().OnFailed(func() { q.inst.Load().shutdown() })
	q.removeOnEnd = cfg.Life.OnEnd(q.abandon)
	l.handled = cfg.Store.Snapshots.LatestIndex()
	go l.run()
	return q, nil
}

func closing(cfg Config, err error) error {
	if cfg.Store == nil {
		return err
	}
	return errors.Join(err, cfg.Store.Close())
}

// errStoreEnded means that the store terminated Raft's goroutine. The store has already reported
// the cause to the node.
var errStoreEnded = errors.New("the metadata store failed")

// newRaft starts Raft on a separate goroutine. A failing store terminates the calling goroutine to
// keep Raft from panicking.
func newRaft(cfg *raft.Config, fsm raft.FSM, log raft.LogStore, stable raft.StableStore, snapshots raft.SnapshotStore, trans raft.Transport) (r *raft.Raft, err error) {
	err = errStoreEnded
	done := make(chan struct{})
	go func() {
		defer close(done)
		r, err = raft.NewRaft(cfg, fsm, log, stable, snapshots, trans)
	}()
	<-done
	return r, err
}

// Handles reports whether Dispatch supports requests with the API key.
func Handles(key int16) bool {
	switch kmsg.Key(key) {
	case kmsg.Fetch, kmsg.FetchSnapshot, kmsg.DescribeQuorum, kmsg.DescribeCluster, kmsg.AddRaftVoter, kmsg.RemoveRaftVoter:
		return true
	}
	return controller.Handles(key)
}

// Dispatch handles a request from the controller listener. It calls reply exactly once, either
// directly or from the loop, and reply must not block. For an unsupported API key it returns false
// without calling reply. That includes ApiVersions, which the listener handles.
func (q *Quorum) Dispatch(req kmsg.Request, reply func(kmsg.Response)) bool {
	return q.DispatchFor(nil, req, reply)
}

// DispatchFor is like Dispatch, but charges the changes to a client's mutation quota.
func (q *Quorum) DispatchFor(by *quota.Payer, req kmsg.Request, reply func(kmsg.Response)) bool {
	if !Handles(req.Key()) {
		return false
	}
	if snap, ok := req.(*kmsg.FetchSnapshotRequest); ok {
		reply(q.fetchSnapshot(snap)) // reads a file, so it runs on the caller's goroutine
		return true
	}
	if !q.inbox.Put(request{req, reply, by}) {
		reply(unavailable(req))
	}
	return true
}

// Replayed returns a channel that is closed once the published image contains every record that the
// metadata log held at startup. A broker must not use an older image to verify its directories or
// to delete stray replicas.
func (q *Quorum) Replayed() <-chan struct{} { return q.replayed }

// unavailable returns the response for a request that arrives after the role has stopped.
func unavailable(req kmsg.Request) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.FetchRequest:
		return fetchError(req, kafka.ErrNotController)
	case *kmsg.DescribeQuorumRequest:
		return describeQuorumError(req, kafka.ErrNotController)
	case *kmsg.DescribeClusterRequest:
		return describeClusterError(req, kafka.ErrNotController, "This controller is stopping.")
	case *kmsg.AddRaftVoterRequest, *kmsg.RemoveRaftVoterRequest:
		return voterError(req, kafka.ErrNotController, "This controller is stopping.")
	}
	return controller.NotController(req)
}

// Gone reports that the connection that carried a broker incarnation's heartbeats broke. The
// session expires after a grace period unless heartbeats arrive on another connection.
func (q *Quorum) Gone(broker int32, epoch int64) { q.inbox.Put(brokerGone{broker, epoch}) }

// AcceptRaft takes ownership of a connection that starts with a Raft preamble, whose first int32 is
// negative. An error explains why the connection was rejected.
func (q *Quorum) AcceptRaft(conn transport.Conn, first []byte) error {
	return q.inst.Load().transport.AcceptRaft(conn, first)
}

// Stop stops the role cleanly. In-flight decisions are committed or dropped, a checkpoint is
// written at the last committed record, and Raft is shut down.
func (q *Quorum) Stop() error { return q.end(true) }

// Kill stops the role immediately, as a crash would. It writes no checkpoint.
func (q *Quorum) Kill() error { return q.end(false) }

func (q *Quorum) end(clean bool) error {
	if q.ending.Swap(true) {
		<-q.ended
		return q.endErr
	}
	defer close(q.ended)
	q.inbox.Offer(stopping{clean})
	<-q.done
	var err error
	inst := q.inst.Load()
	if clean {
		err = q.lastSnapshot()
		inst.handOver()
	}
	err = errors.Join(err, inst.shutdown().Error())
	q.helpers.Wait()
	q.endErr = errors.Join(err, q.cfg.Store.Close())
	q.removeOnEnd()
	return q.endErr
}

// abandon wakes everything that waits for the loop or for Raft, and stops Raft's goroutines.
func (q *Quorum) abandon() {
	q.inbox.Close()
	q.inst.Load().raft.Shutdown() // do not wait: its goroutines may be gone
}

// behindConfiguration reports whether Raft declined a snapshot because a configuration is newer
// than all applied records. The next start then reads the log instead. Raft has no sentinel error
// for this case.
func behindConfiguration(err error) bool {
	return strings.HasPrefix(err.Error(), "cannot take snapshot now")
}

// lastSnapshot writes a checkpoint at the last committed record, unless one exists.
func (q *Quorum) lastSnapshot() error {
	img := q.cfg.Holder.Load()
	id, ok := q.cfg.Store.Snapshots.Latest()
	if img.Empty() || img.InTransaction() || ok && id.EndOffset == img.Offset()+1 {
		return nil
	}
	if err := q.inst.Load().raft.Snapshot().Error(); err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) && !behindConfiguration(err) {
		return fmt.Errorf("write the last checkpoint: %w", err)
	}
	return nil
}
