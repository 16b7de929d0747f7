package raftmeta

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/historyid"
	"github.com/moldau/moldau/net/transport"
)

// AnyNode addresses a discovery request to any node at an address.
const AnyNode = -1

// Question is a discovery request. A node without a cluster sends it to a controller listener to
// learn that node's identity and cluster. It is encoded as a preamble without a target directory,
// and is the only message on its connection.
type Question struct {
	// Patience is called after the dial, and lengthens the wait for the response. It may be nil, and is not sent.
	Patience func() time.Duration
	From     Peer
	// To is the expected node id of the receiver, or AnyNode.
	To int32
	// Voters lists the voter ids of a new cluster according to the sender's configuration. It is
	// empty for a node that joins a cluster.
	Voters []int32
	// Incarnation and Address identify a process that claims the server id From. If Address is set,
	// the receiver first looks for another process with that id.
	Incarnation kafka.UUID
	Address     string
}

// Answer is the response to a discovery request.
type Answer struct {
	Self Peer
	// ClusterID is empty for a node that has no cluster yet.
	ClusterID string
	// Incarnation identifies the responding process. It is zero for a node without a cluster.
	Incarnation kafka.UUID
	// History is the history of the node's metadata. It is zero in the response of a version before 0.5.0.
	History historyid.ID
	// Imported describes the Kafka metadata of an imported node that has no cluster yet.
	Imported ImportedLog
	// In response to a claim, status describes any other process with the claimed server id, and
	// statusAt is its address. For other requests, status describes the responder.
	status   claimStatus
	statusAt string
}

// Errors of a discovery request, in addition to those of a preamble.
var (
	// ErrOtherNode means that the node at the address has a different id.
	ErrOtherNode = errors.New("a different node is at this address")
	// ErrOtherVoters means that the node is configured with different voters.
	ErrOtherVoters = errors.New("it has a different controller.quorum.voters setting")
	// ErrSameNode means that the node has the sender's own id.
	ErrSameNode = errors.New("it has the same node id as this node")
	// ErrNoController means that the listener closed the connection without responding.
	ErrNoController = errors.New("it closed the connection: the node is still starting, or this is not a controller listener")
	// ErrNotReady means that the node has no cluster and is not forming one with the sender.
	ErrNotReady = errors.New("it has no cluster yet")
)

// The response to a discovery request, big endian:
//
//	status u8 | node i32 | directory 16 | incarnation 16 | claim status u8 |
//	length u8 of the cluster id | length u16 of the address | cluster id | address of the other process |
//	history id 12, with preambleMember since version 0.5.0
//
// The status is one of those in preamble.go or one of these constants. Only preambleEmpty and
// preambleMember are followed by the other fields. With preambleEmpty, the address field holds the
// text form of an ImportedLog.
const (
	preambleEmpty       = 3 // no cluster yet
	preambleMember      = 4 // member of the named cluster
	preambleOtherVoters = 5
	preambleSameNode    = 6
	responseFixedLen    = 4 + 16 + 16 + 1 + 1 + 2
)

// votersText encodes the voters of a discovery request. They use the preamble's cluster id field.
func votersText(voters []int32) string {
	sorted := slices.Sorted(slices.Values(voters))
	texts := make([]string, len(sorted))
	for i, id := range sorted {
		texts[i] = strconv.Itoa(int(id))
	}
	return strings.Join(texts, ",")
}

// isDiscovery distinguishes a discovery request from the preamble of a Raft connection.
func (p preamble) isDiscovery() bool { return p.to.Directory.IsZero() }

// duplicateCheckSteps is the number of timeouts that the receiver of a claim may need to look for
// another process: connect, send and receive.
const duplicateCheckSteps = 3

// Ask sends a discovery request to an address. timeout applies to each step. Closing stop cancels
// the dial.
func Ask(network transport.Network, address string, timeout time.Duration, stop <-chan struct{}, q Question) (a Answer, err error) {
	text := votersText(q.Voters)
	if len(text) > clusterIDBytesMax {
		return a, fmt.Errorf("query %s: too many voters (%d)", address, len(q.Voters))
	}
	conn, err := network.Dial(address, timeout, stop)
	if err != nil {
		return a, fmt.Errorf("query %s: %w", address, err)
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	response := timeout
	if q.Address != "" {
		response *= duplicateCheckSteps
	}
	if q.Patience != nil {
		response += q.Patience()
	}
	if err := errors.Join(conn.SetWriteTimeout(timeout), conn.SetReadTimeout(response)); err != nil {
		return a, fmt.Errorf("query %s: %w", address, err)
	}
	p := preamble{from: q.From, to: Peer{Node: q.To}, incarnation: q.Incarnation, clusterID: text, address: q.Address}
	if _, err := conn.Write(p.append(nil)); err != nil {
		return a, fmt.Errorf("query %s: %w", address, err)
	}
	if a, err = readResponse(conn); err != nil {
		return a, fmt.Errorf("query %s: %w", address, err)
	}
	return a, nil
}

func readResponse(r io.Reader) (a Answer, err error) {
	var b [responseFixedLen]byte
	if _, err := io.ReadFull(r, b[:1]); errors.Is(err, io.EOF) {
		return a, ErrNoController
	} else if err != nil {
		return a, err
	}
	switch b[0] {
	case preambleEmpty, preambleMember:
	case preambleOtherVoters:
		return a, ErrOtherVoters
	case preambleSameNode:
		return a, ErrSameNode
	case preambleRejected:
		return a, ErrOtherNode
	default:
		return a, ErrNotReady
	}
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return a, err
	}
	a.Self.Node = int32(binary.BigEndian.Uint32(b[:]))
	copy(a.Self.Directory[:], b[4:])
	copy(a.Incarnation[:], b[20:])
	a.status = claimStatus(b[36])
	id := int(b[37])
	texts := make([]byte, id+int(binary.BigEndian.Uint16(b[38:])))
	if _, err := io.ReadFull(r, texts); err != nil {
		return a, err
	}
	a.ClusterID, a.statusAt = string(texts[:id]), string(texts[id:])
	if a.ClusterID == "" {
		a.Imported, err = parseImportedLog(a.statusAt)
		a.statusAt = ""
		return a, err
	}
	var history [historyid.Size]byte
	_, err = io.ReadFull(r, history[:])
	if errors.Is(err, io.EOF) {
		return a, nil
	}
	if err == nil {
		a.History = historyid.Decode(history)
	}
	return a, err
}

// append appends the encoded response to dst.
func (a Answer) append(dst []byte) []byte {
	status := byte(preambleEmpty)
	if a.ClusterID != "" {
		status = preambleMember
	} else {
		a.statusAt = a.Imported.text()
	}
	dst = append(dst, status)
	dst = binary.BigEndian.AppendUint32(dst, uint32(a.Self.Node))
	dst = append(dst, a.Self.Directory[:]...)
	dst = append(dst, a.Incarnation[:]...)
	dst = append(dst, byte(a.status), byte(len(a.ClusterID)))
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(a.statusAt)))
	dst = append(append(dst, a.ClusterID...), a.statusAt...)
	if status == preambleMember {
		dst = a.History.Append(dst)
	}
	return dst
}

// readPreamble reads the preamble of a connection from remote.
func readPreamble(r io.Reader, remote string) (p preamble, err error) {
	b := make([]byte, preambleHeaderLen, preambleBytesMax)
	if _, err := io.ReadFull(r, b); err != nil {
		return p, fmt.Errorf("raft preamble from %s: %w", remote, err)
	}
	rest, err := preambleRest(b)
	if err != nil {
		return p, err
	}
	b = b[:preambleHeaderLen+rest]
	if _, err := io.ReadFull(r, b[preambleHeaderLen:]); err != nil {
		return p, fmt.Errorf("raft preamble from %s: %w", remote, err)
	}
	return parsePreamble(b)
}

// LobbyConfig configures a Lobby.
type LobbyConfig struct {
	Self   Peer
	Voters []int32 // as configured; empty for a node that joins
	// Timeout limits each step of a connection.
	Timeout time.Duration
	// Imported is reported to the other voters.
	Imported ImportedLog
}

// Lobby handles Raft connections for a node that has no cluster yet. It responds to discovery
// requests, and learns the cluster id from the first Raft connection that is addressed to this node
// id and directory id.
type Lobby struct {
	cfg   LobbyConfig
	found chan string
}

// NewLobby returns a new Lobby.
func NewLobby(cfg LobbyConfig) *Lobby { return &Lobby{cfg: cfg, found: make(chan string, 1)} }

// Found returns a channel that receives the id of the cluster in which this node has been made a
// voter.
func (l *Lobby) Found() <-chan string { return l.found }

// Accept handles a connection and closes it. first holds the bytes already read, at least four. An
// error explains why the connection was rejected.
func (l *Lobby) Accept(conn transport.Conn, first []byte) (err error) {
	defer func() { err = errors.Join(err, conn.Close()) }()
	if err := conn.SetReadTimeout(l.cfg.Timeout); err != nil {
		return err
	}
	p, err := readPreamble(io.MultiReader(bytes.NewReader(first), conn), conn.RemoteAddr())
	if err != nil {
		return err
	}
	reply, err := l.reply(p)
	if e := conn.SetWriteTimeout(l.cfg.Timeout); e == nil {
		_, _ = conn.Write(reply) // the sender retries
	}
	return err
}

func (l *Lobby) reply(p preamble) ([]byte, error) {
	switch {
	case !p.isDiscovery() && p.to == l.cfg.Self && p.clusterID != "":
		select {
		case l.found <- p.clusterID:
		default: // already known
		}
		return []byte{preambleUnavailable}, nil
	case !p.isDiscovery():
		return []byte{preambleRejected}, fmt.Errorf("raft connection from %s in cluster %q is addressed to %s, but this is %s, which has no cluster",
			p.from, p.clusterID, p.to, l.cfg.Self)
	case p.to.Node != AnyNode && p.to.Node != l.cfg.Self.Node:
		return []byte{preambleRejected}, fmt.Errorf("node %d reached this node, %d, but expected node %d: check controller.quorum.voters", p.from.Node, l.cfg.Self.Node, p.to.Node)
	case p.from.Node == l.cfg.Self.Node && p.from.Directory != l.cfg.Self.Directory:
		return []byte{preambleSameNode}, fmt.Errorf("another node with this node's id, %d, is trying to form a cluster", l.cfg.Self.Node)
	case p.clusterID == "" && len(l.cfg.Voters) > 0: // this node is forming a cluster with its voters
		return []byte{preambleUnavailable}, nil
	case p.clusterID == "": // both nodes are joining, and may be the same node
	case p.clusterID != votersText(l.cfg.Voters):
		return []byte{preambleOtherVoters}, fmt.Errorf("node %d has the voters %s, but this node has %s: check controller.quorum.voters",
			p.from.Node, p.clusterID, votersText(l.cfg.Voters))
	}
	return Answer{Self: l.cfg.Self, Imported: l.cfg.Imported}.append(nil), nil
}
