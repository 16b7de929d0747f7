package raftmeta

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/net/transport"
)

// streamLayer implements raft.StreamLayer on the listener and the network.
type streamLayer struct {
	cfg      TransportConfig
	onHungUp func(Peer) // called when a peer's last connection breaks
	accepted chan *raftConn
	stop     chan struct{}
	stopOnce sync.Once
	contacts contacts
	// adapted is the longer of the leader timeout and the time of an election, which the watcher sets.
	adapted atomic.Int64

	mu          sync.Mutex
	suspended   bool
	conns       []*raftConn
	misses      map[int32]int // failed dials per node
	dials       map[raft.ServerAddress]int
	advertised  map[Peer]string            // the address in each peer's latest preamble
	unreachable map[raft.ServerID]struct{} // peers whose last call failed
	claims      claimState
}

// advertisedMax is the maximum number of peers whose addresses are remembered.
const advertisedMax = 64

var (
	errSuspended  = errors.New("raft connections are suspended")
	errNotRunning = errors.New("raft is not running on the peer")
	errDuplicate  = errors.New("another process may have this server id")
)

func (s *streamLayer) Accept() (net.Conn, error) {
	select {
	case c := <-s.accepted:
		return c, nil
	case <-s.stop:
		return nil, transport.ErrClosed
	}
}

func (s *streamLayer) Close() error {
	s.stopOnce.Do(func() { close(s.stop) })
	return nil
}

func (s *streamLayer) Addr() net.Addr { return address(s.cfg.Self.String()) }

// Dial connects to a server. The address is the server's id.
func (s *streamLayer) Dial(to raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	node, directory, err := ParseServerID(raft.ServerID(to))
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	s.dials[to]++
	connects := s.claims.connects()
	s.mu.Unlock()
	if !connects {
		return nil, errDuplicate
	}
	target := Peer{Node: node, Directory: directory}
	hostPort, err := s.address(target)
	if err != nil {
		return nil, fmt.Errorf("raft: address of %s: %w", target, err)
	}
	var began clock.Mono
	if s.cfg.Silence > 0 {
		began = s.cfg.Clock.Mono()
	}
	c, err := s.connect(target, hostPort)
	if err != nil {
		s.missed(node)
		return nil, err
	}
	if s.cfg.Silence > 0 {
		s.noteExchange(began)
	}
	c.raft = s
	c.to = raft.ServerID(to)
	return c, nil
}

// retryStale repeats a call until it succeeds or fails on a newly dialed connection. Raft's pooled
// connections break when the server restarts, and the call would otherwise never reach the new
// process.
func (s *streamLayer) retryStale(server raft.ServerAddress, call func() error) (err error) {
	dialed := func() int {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.dials[server]
	}
	for range raftPoolLenMax + 1 {
		before := dialed()
		if err = call(); err == nil || dialed() != before {
			return err
		}
	}
	return err
}

// noteResult records whether a peer responded. It returns true if the result should be reported,
// which means a failure or the first success after one. Errors from connections that this end
// closed are ignored.
func (s *streamLayer) noteResult(id raft.ServerID, err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		_, was := s.unreachable[id]
		delete(s.unreachable, id)
		return was
	}
	if s.suspended || !s.claims.connects() {
		return false
	}
	s.unreachable[id] = struct{}{}
	return true
}

// address returns the next address to try for a server. Each failure advances to another address.
func (s *streamLayer) address(p Peer) (string, error) {
	list, err := s.addresses(p)
	if err != nil {
		return "", err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return list[s.misses[p.Node]%len(list)], nil
}

// addresses returns at least one address for a server, or an error. The address that the server
// advertised comes first, because it may have moved while there was no leader to commit the change.
func (s *streamLayer) addresses(p Peer) ([]string, error) {
	list, err := s.cfg.Resolve(p)
	s.mu.Lock()
	defer s.mu.Unlock()
	if reported := s.advertised[p]; reported != "" && !slices.Contains(list, reported) {
		list, err = append([]string{reported}, list...), nil
	}
	if err == nil && len(list) == 0 {
		err = errors.New("no address is known")
	}
	return list, err
}

func (s *streamLayer) missed(node int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.misses[node]++
}

func (s *streamLayer) connect(target Peer, hostPort string) (*raftConn, error) {
	conn, err := s.cfg.Network.Dial(hostPort, s.cfg.Timeout, s.stop)
	if err != nil {
		return nil, fmt.Errorf("raft: dial %s at %s: %w", target, hostPort, err)
	}
	c := s.track(conn, nil, true)
	if s.isSuspended() {
		return nil, errors.Join(errSuspended, c.Close())
	}
	if err := s.introduce(c, target); err != nil {
		return nil, errors.Join(fmt.Errorf("raft: %s at %s: %w", target, hostPort, err), c.Close())
	}
	return c, nil
}

// introduce sends the preamble and reads the response.
func (s *streamLayer) introduce(c *raftConn, to Peer) error {
	p := preamble{from: s.cfg.Self, to: to, incarnation: s.history(), clusterID: s.cfg.ClusterID, address: s.cfg.Address}
	if _, err := c.Write(p.append(nil)); err != nil {
		return err
	}
	var response [1]byte
	if _, err := io.ReadFull(c, response[:]); err != nil {
		return err
	}
	switch response[0] {
	case preambleAccepted:
		return nil
	case preambleUnavailable:
		return errNotRunning
	case preambleFenced:
		return s.fenced(c)
	default:
		return errors.New("a different cluster, node or directory is at this address")
	}
}

func (s *streamLayer) accept(conn transport.Conn, first []byte) (err error) {
	c := s.track(conn, bytes.Clone(first), false)
	defer func() {
		if err != nil {
			err = errors.Join(err, c.Close())
		}
	}()
	if err := c.SetReadTimeout(s.cfg.Timeout); err != nil {
		return err
	}
	p, err := readPreamble(c, conn.RemoteAddr())
	if err != nil {
		return err
	}
	if p.isDiscovery() {
		return s.respond(c, p)
	}
	if p.clusterID != s.cfg.ClusterID || p.to != s.cfg.Self {
		_, _ = c.Write([]byte{preambleRejected}) // the connection is closed anyway
		return &Mistaken{From: p.from, Address: p.address, ClusterID: p.clusterID, To: p.to, Self: s.cfg.Self, OwnClusterID: s.cfg.ClusterID}
	}
	if err := s.rejectOtherHistory(c, &p); err != nil {
		return err
	}
	if s.isSuspended() {
		_, _ = c.Write([]byte{preambleUnavailable}) // the connection is closed anyway
		return errSuspended
	}
	if err := c.SetReadTimeout(0); err != nil {
		return err
	}
	if !s.introduced(c, &p) {
		_, _ = c.Write([]byte{preambleUnavailable}) // the peer dials again
		return c.Close()
	}
	if _, err := c.Write([]byte{preambleAccepted}); err != nil {
		return err
	}
	c.raft = s
	select {
	case s.accepted <- c:
		return nil
	case <-s.stop:
		return transport.ErrClosed
	}
}

// track registers a connection so that suspend can close it.
func (s *streamLayer) track(conn transport.Conn, first []byte, dialed bool) *raftConn {
	c := &raftConn{Conn: conn, first: first, dialed: dialed, timeout: s.cfg.Timeout, done: make(chan struct{}), closed: s.forget}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns = append(s.conns, c)
	return c
}

func (s *streamLayer) isSuspended() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.suspended
}

// introduced records the peer of an accepted connection and its advertised address. It reports
// whether Raft may use connections.
func (s *streamLayer) introduced(c *raftConn, p *preamble) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.advertised[p.from]; known || len(s.advertised) < advertisedMax {
		s.advertised[p.from] = p.address
	}
	if !s.claims.connects() {
		return false
	}
	c.from = p.from
	return true
}

func (s *streamLayer) forget(c *raftConn) {
	s.mu.Lock()
	s.conns = slices.DeleteFunc(s.conns, func(other *raftConn) bool { return other == c })
	from := c.from
	left := from != Peer{}
	for _, other := range s.conns {
		left = left && other.from != from
	}
	s.mu.Unlock()
	if left {
		s.onHungUp(from)
	}
}

// await sets a read timeout on a peer's connections while Raft's main goroutine reads from them.
// That goroutine also handles votes and must not be blocked.
func (s *streamLayer) await(from string, reads bool) {
	var accepted []*raftConn
	s.mu.Lock()
	for _, c := range s.conns {
		if !c.dialed && c.from.String() == from {
			accepted = append(accepted, c)
		}
	}
	s.mu.Unlock()
	for _, c := range accepted {
		c.waited.Store(reads)
		if !reads {
			_ = c.SetReadTimeout(0) // fails only if the connection is closed
		}
	}
}

func (s *streamLayer) suspend(suspended bool) {
	s.mu.Lock()
	s.suspended = suspended
	var open []*raftConn
	if suspended {
		open = slices.Clone(s.conns)
	}
	s.mu.Unlock()
	for _, c := range open {
		_ = c.Close() // no longer used
	}
}
