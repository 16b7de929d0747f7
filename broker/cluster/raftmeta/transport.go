package raftmeta

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/cluster/patience"
	"github.com/moldau/moldau/broker/cluster/raftmeta/vigil"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/net/transport"
)

const (
	// acceptedLenMax is the maximum number of accepted connections that wait for Raft.
	acceptedLenMax = 16
	// raftPoolLenMax is the maximum number of idle connections per peer.
	raftPoolLenMax = 3
)

// TransportConfig configures a Transport.
type TransportConfig struct {
	Network   transport.Network
	ClusterID string
	Self      Peer
	// Incarnation uniquely identifies this process.
	Incarnation kafka.UUID
	// Address is the advertised address of this node's controller listener. It is sent to peers
	// with every connection. If it is empty, peers must resolve the address themselves.
	Address string
	// Resolve returns the addresses of a server's controller listener, most likely first. There may
	// be several while an address changes.
	Resolve func(Peer) ([]string, error)
	// OnProgress receives the index of a follower's last log entry, from its responses. It must not
	// block, and may be nil.
	OnProgress func(follower raft.ServerID, lastIndex uint64)
	// Store is the node's store, which is used to detect snapshots and entries that the node
	// already has. If it is nil, Raft receives every request unchanged.
	Store *Store
	// OnParted is called when a snapshot has replaced a diverged log. Raft must be restarted on the
	// store, and receives no requests until then. It must not block, and may be nil.
	OnParted func()
	// Silence is the leader timeout. Raft starts an election when a majority has received nothing
	// from the leader for this long (see Watch). If it is set, Clock and Store are required, and
	// Raft participates only after checking that no other process has its server id. Zero is for a
	// single voter and leaves elections to Raft's own timers.
	Silence time.Duration
	// Lease is Raft's LeaderLeaseTimeout, or zero if it equals Silence.
	Lease time.Duration
	Clock clock.Clock
	// OnLeader is called on the first request from a new or reelected leader. It must not block,
	// and may be nil.
	OnLeader func()
	// OnLost is called when Raft starts an election. It receives the lost leader, which is empty if
	// there never was one, and the time since its last message. It must not block, and may be nil.
	OnLost func(leader raft.ServerID, silence time.Duration)
	// OnAsked is called each time a peer fails to respond to a request, and once with a nil error
	// when the peer responds again. It must not block, and may be nil.
	OnAsked func(peer raft.ServerID, err error)
	// TakesPart is set if this process has already participated as this server, so it need not
	// claim the server id.
	TakesPart bool
	// OnTwin is called when another process has this server id. It receives that process's address
	// and whether it is active or also still claiming the id. This process then never participates
	// and must exit. OnTwin may be nil.
	OnTwin func(address string, takesPart bool)
	// Recovered returns the term of the quorum's last recovery, or 0. OnFenced receives that term from
	// a peer that rejects this server's log as older. Both may be nil.
	Recovered func() uint64
	OnFenced  func(term uint64)
	// HistoryRandom returns the random part of the history ID, whose term is that of Recovered. It may be nil.
	HistoryRandom func() uint64
	// Timeout limits dialing, the preamble, and each call other than a snapshot.
	Timeout time.Duration
	Logger  hclog.Logger
	// Life cancels pending waits when the node is gone. A nil Life never ends.
	Life *life.Life
}

func (c *TransportConfig) lease() time.Duration { return cmp.Or(c.Lease, c.Silence) }

// Transport is the Raft transport on the controller listener's port.
type Transport struct {
	*raft.NetworkTransport
	stream      *streamLayer
	incoming    *incoming
	watcher     *watcher
	absence     *absence
	onProgress  func(raft.ServerID, uint64)
	removeOnEnd func()
	abstains    atomic.Bool   // see Abstain
	abdicated   atomic.Uint64 // see Abdicate

	mu     sync.Mutex
	closed bool
	calls  sync.WaitGroup // calls that only Close waits for
}

// Watch makes r start an election as soon as a majority has received nothing from the leader for
// the leader timeout. It stays in effect until the transport is closed.
func (t *Transport) Watch(r *raft.Raft) {
	t.absence.raft.Store(r)
	if t.watcher == nil {
		return
	}
	for _, run := range []func(*raft.Raft){t.watcher.run, t.maintainClaim, t.recheckClaim} {
		if t.begin() {
			go func() {
				defer t.calls.Done()
				run(r)
			}()
		}
	}
}

// begin registers a call that Close waits for. It returns false if the transport is closed.
func (t *Transport) begin() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return false
	}
	t.calls.Add(1)
	return true
}

// SetHeartbeatHandler ignores Raft's fast-path handler and installs its own. See incoming.beat.
func (t *Transport) SetHeartbeatHandler(func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(t.incoming.beat)
}

// Abstain sets whether this voter leaves elections to the others. It still starts one if they have not
// elected a leader in time, because it may be the only voter that can win.
func (t *Transport) Abstain(abstains bool) { t.abstains.Store(abstains) }

// RequestPreVote asks a voter whether it would vote for this one.
func (t *Transport) RequestPreVote(id raft.ServerID, _ raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if t.abstaining() {
		return nil // as if the voter had rejected it
	}
	return t.report(id, t.preVote(id, args, resp))
}

// abstaining reports whether this voter leaves the current election to the others.
func (t *Transport) abstaining() bool { return t.abstains.Load() && t.watcher.othersHadNoTurn() }

// preVote is RequestPreVote without reporting an unreachable voter. At startup all voters are
// unreachable.
func (t *Transport) preVote(id raft.ServerID, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	target := raft.ServerAddress(id)
	request := func() error { return t.NetworkTransport.RequestPreVote(id, target, args, resp) }
	return t.canvass(id, &resp.Granted, request)
}

// call makes a call to a peer, and returns its duration.
func (t *Transport) call(id raft.ServerID, call func() error) (time.Duration, error) {
	took, err := t.stream.contacts.timed(id, func() error { return t.stream.retryStale(raft.ServerAddress(id), call) })
	if err == nil {
		t.stream.noteRoundTrip(took)
	}
	return took, err
}

// canvass makes a call that is part of an election. If it is granted, later elections allow for its duration.
// A voter that returns from an outage gets late rejections, which say nothing about elections.
func (t *Transport) canvass(id raft.ServerID, granted *bool, call func() error) error {
	took, err := t.call(id, call)
	if err == nil && *granted {
		t.watcher.update(func(now clock.Mono, w *vigil.Watch) { w.Canvassed(now, took) })
	}
	return err
}

// RequestVote requests a vote. A majority has already agreed that the leader is lost, so the
// request is marked as a leadership transfer. A voter then grants it even if its own timer has not
// fired.
func (t *Transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	req := *args // args is shared by the requests to all voters
	req.LeadershipTransfer = true
	t.watcher.update(func(now clock.Mono, w *vigil.Watch) { w.Election(now, req.Term) })
	request := func() error { return t.NetworkTransport.RequestVote(id, target, &req, resp) }
	return t.report(id, t.canvass(id, &resp.Granted, request))
}

// AppendEntries sends entries or a heartbeat, and records the follower's progress.
func (t *Transport) AppendEntries(
	id raft.ServerID, _ raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	// A leader never truncates its log. After it steps down, a replication goroutine may have read
	// a mix of truncated entries and their replacements, which must not be sent.
	if r := t.absence.raft.Load(); r != nil && (r.State() != raft.Leader || r.CurrentTerm() != args.Term) {
		return raft.ErrLeadershipLost
	}
	switch {
	case args.Term > 0 && args.Term == t.abdicated.Load():
		return raft.ErrLeadershipLost
	case isHeartbeat(args):
		return t.heartbeat(id, args, resp)
	}
	return t.appendEntries(id, args, resp)
}

func (t *Transport) appendEntries(
	id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	target := raft.ServerAddress(id)
	_, err := t.call(id, func() error { return t.NetworkTransport.AppendEntries(id, target, args, resp) })
	err = t.report(id, err)
	if err == nil && t.onProgress != nil && resp.Term == args.Term {
		t.onProgress(id, resp.LastLog)
	}
	switch {
	case !isHeartbeat(args) && err != nil:
		t.absence.await(id, args.Term)
	case err == nil:
		t.absence.noteResponse(id)
		full := !resp.Success && !resp.NoRetryBackoff && resp.Term == args.Term
		if !isHeartbeat(args) {
			t.stream.contacts.with(id, func(_ clock.Mono, p *contact) { p.full = full })
		}
		if full {
			// The follower could not store the entries, for example because its disk is full. Raft
			// would double its backoff each time.
			resp.NoRetryBackoff = true
			t.absence.pause()
		}
	}
	return err
}

// report reports changes in a peer's reachability, based on the result err of a call. It returns
// err.
func (t *Transport) report(id raft.ServerID, err error) error {
	if t.stream.noteResult(id, err) && t.stream.cfg.OnAsked != nil {
		t.stream.cfg.OnAsked(id, err)
	}
	return err
}

// AppendEntriesPipeline disables pipelining, so Raft sends one request at a time to a follower. One
// iteration of the controller fits in a request, and the transport sees every response.
func (t *Transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// TimeoutNow makes a follower start an election immediately. Raft calls it on a goroutine that it
// does not wait for, while another goroutine waits for the result even after shutdown. The call
// therefore always returns, and Close waits for it.
func (t *Transport) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	if !t.begin() {
		return raft.ErrTransportShutdown
	}
	defer t.calls.Done()
	return outlive(func() error { return t.NetworkTransport.TimeoutNow(id, target, args, resp) })
}

// NewTransport starts a transport. It has no listener of its own: the controller listener passes
// connections to AcceptRaft. Stop it with Close.
func NewTransport(cfg TransportConfig) (*Transport, error) {
	if cfg.Network == nil || cfg.Resolve == nil || cfg.Logger == nil || cfg.Timeout <= 0 {
		return nil, errors.New("raft transport: network, resolver, logger or timeout is missing")
	}
	if cfg.Silence > 0 && (cfg.Clock == nil || cfg.Store == nil) {
		return nil, errors.New("raft transport: a leader timeout requires a clock and a store")
	}
	if len(cfg.ClusterID) > clusterIDBytesMax || len(cfg.Address) > addressBytesMax {
		return nil, fmt.Errorf("raft transport: cluster id has %d bytes and address has %d, but the limits are %d and %d",
			len(cfg.ClusterID), len(cfg.Address), clusterIDBytesMax, addressBytesMax)
	}
	var now clock.Mono
	if cfg.Silence > 0 {
		now = cfg.Clock.Mono() // a simulated crash can happen here, so do this before starting anything
	}
	stream := &streamLayer{
		cfg: cfg, accepted: make(chan *raftConn, acceptedLenMax),
		stop: make(chan struct{}), misses: map[int32]int{}, dials: map[raft.ServerAddress]int{}, advertised: map[Peer]string{}, unreachable: map[raft.ServerID]struct{}{},
		claims: newClaimState(cfg.Silence == 0 || cfg.TakesPart, now),
	}
	stream.contacts = contacts{cfg: &stream.cfg, peers: map[raft.ServerID]*contact{}}
	stream.claims.rounds = patience.Timeout{Min: cfg.Silence, Max: isolationMax}
	t := &Transport{stream: stream, onProgress: cfg.OnProgress}
	t.absence = &absence{clock: cfg.Clock, stop: stream.stop, beats: map[raft.ServerID]uint64{}}
	t.watcher = newWatcher(t, &cfg, now)
	t.NetworkTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		ServerAddressProvider: idAsAddress{}, Logger: cfg.Logger, Stream: stream, MaxPool: raftPoolLenMax,
	})
	stream.onHungUp = t.watcher.hungUp
	t.incoming = &incoming{
		watcher: t.watcher, from: t.NetworkTransport.Consumer(), to: make(chan raft.RPC), stop: stream.stop, done: make(chan struct{}),
		store: cfg.Store, onDiverged: cfg.OnParted, await: stream.await, beats: make(chan raft.RPC, 1), raft: &t.absence.raft,
	}
	go t.incoming.run()
	t.removeOnEnd = cfg.Life.OnEnd(t.abandon)
	return t, nil
}

// Consumer returns the channel from which Raft receives its peers' requests.
func (t *Transport) Consumer() <-chan raft.RPC { return t.incoming.to }

// abandon wakes everything that waits in the transport, without calling the network.
func (t *Transport) abandon() {
	_ = t.NetworkTransport.Close() // only wakes the accept loop, and never fails
}

// AcceptRaft takes ownership of an accepted connection. first holds the bytes already read, at
// least four. It reads the rest of the preamble within the timeout, responds, and then passes the
// connection to Raft or closes it.
func (t *Transport) AcceptRaft(conn transport.Conn, first []byte) error {
	return t.stream.accept(conn, first)
}

// Suspend closes all connections and rejects new ones until it is called with false. A leader whose
// disk hangs must stop leading.
func (t *Transport) Suspend(suspended bool) { t.stream.suspend(suspended) }

// Close closes the transport and its connections, and waits for the calls that Raft does not wait
// for.
func (t *Transport) Close() error {
	t.stream.suspend(true) // first, because Raft closes open connections while holding its pool's lock
	err := t.NetworkTransport.Close()
	t.CloseStreams()
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
	t.calls.Wait() // their connections are closed
	<-t.incoming.done
	t.removeOnEnd()
	return err
}

// idAsAddress gives Raft a server's id as its address, so that the real address can change. The
// stream layer resolves the id.
type idAsAddress struct{}

func (idAsAddress) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	return raft.ServerAddress(id), nil
}
