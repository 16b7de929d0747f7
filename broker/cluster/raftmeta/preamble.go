package raftmeta

import (
	"encoding/binary"
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// A Raft connection to the controller listener starts with a big-endian preamble. Its first int32
// is negative, which distinguishes it from a Kafka frame:
//
//	magic u32 | version u16 | length u16 of what follows | crc32c u32 of it |
//	from node i32 | from directory 16 | to node i32 | to directory 16 | from incarnation 16 |
//	length u16 of the cluster id | cluster id | address of from's controller listener
//
// The receiver responds with one byte: preambleAccepted, or a rejection after which it closes the
// connection. The preamble verifies the receiver's identity, which Raft's own calls do not.
const (
	preambleMagic       = extension.RaftMagic
	preambleVersion     = 3
	preambleHeaderLen   = 12
	preambleFixedLen    = 4 + 16 + 4 + 16 + 16 + 2
	clusterIDBytesMax   = 256
	addressBytesMax     = 300 // a host name of 255, a colon, a port
	preambleBytesMax    = preambleHeaderLen + preambleFixedLen + clusterIDBytesMax + addressBytesMax
	preambleAccepted    = 0
	preambleRejected    = 1 // another cluster, node or directory
	preambleUnavailable = 2 // Raft is not running here
)

// IsRaft reports whether a connection that starts with these four bytes is a Raft connection.
func IsRaft(first [4]byte) bool { return binary.BigEndian.Uint32(first[:]) == preambleMagic }

// Peer identifies one end of a Raft connection.
type Peer struct {
	Node      int32
	Directory kafka.UUID
}

func (p Peer) String() string { return string(ServerID(p.Node, p.Directory)) }

type preamble struct {
	from, to    Peer
	incarnation kafka.UUID // of the sender's process, or zero; for a Raft connection, see history
	clusterID   string
	address     string // the sender's advertised address, or ""
}

func (p preamble) append(dst []byte) []byte {
	start := len(dst)
	dst = binary.BigEndian.AppendUint32(dst, preambleMagic)
	dst = binary.BigEndian.AppendUint16(dst, preambleVersion)
	dst = binary.BigEndian.AppendUint16(dst, uint16(preambleFixedLen+len(p.clusterID)+len(p.address)))
	dst = append(dst, 0, 0, 0, 0)
	for _, end := range []Peer{p.from, p.to} {
		dst = binary.BigEndian.AppendUint32(dst, uint32(end.Node))
		dst = append(dst, end.Directory[:]...)
	}
	dst = append(dst, p.incarnation[:]...)
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(p.clusterID)))
	dst = append(append(dst, p.clusterID...), p.address...)
	binary.BigEndian.PutUint32(dst[start+8:], crcOf(dst[start+preambleHeaderLen:]))
	return dst
}

// preambleRest returns the number of bytes that follow the header in b.
func preambleRest(b []byte) (int, error) {
	if magic := binary.BigEndian.Uint32(b); magic != preambleMagic {
		return 0, fmt.Errorf("raft preamble: invalid magic %08x", magic)
	}
	if v := binary.BigEndian.Uint16(b[4:]); v != preambleVersion {
		return 0, fmt.Errorf("raft preamble has version %d, but this binary supports %d: %w", v, preambleVersion, ErrNewerFormat)
	}
	n := int(binary.BigEndian.Uint16(b[6:]))
	if n < preambleFixedLen || n > preambleBytesMax-preambleHeaderLen {
		return 0, fmt.Errorf("raft preamble: invalid length %d", n)
	}
	return n, nil
}

// parsePreamble decodes a complete preamble.
func parsePreamble(b []byte) (p preamble, err error) {
	rest := b[preambleHeaderLen:]
	if crcOf(rest) != binary.BigEndian.Uint32(b[8:]) {
		return p, fmt.Errorf("raft preamble: checksum mismatch")
	}
	p.from.Node = int32(binary.BigEndian.Uint32(rest))
	copy(p.from.Directory[:], rest[4:])
	p.to.Node = int32(binary.BigEndian.Uint32(rest[20:]))
	copy(p.to.Directory[:], rest[24:])
	copy(p.incarnation[:], rest[40:])
	texts, n := rest[preambleFixedLen:], int(binary.BigEndian.Uint16(rest[preambleFixedLen-2:]))
	if n > len(texts) {
		return p, fmt.Errorf("raft preamble: cluster id has %d bytes, but only %d remain", n, len(texts))
	}
	p.clusterID, p.address = string(texts[:n]), string(texts[n:])
	return p, nil
}
