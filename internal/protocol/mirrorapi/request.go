package mirrorapi

import (
	"encoding/binary"
	"math"
	"strings"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// Tag is the number of the tagged field in a partition of a Produce request.
const Tag = extension.TagMirror

// ExactTag is the number of an empty tagged field of a Fetch request. It requests the batches as they
// are stored, including the empty batches that other consumers do not receive. Other brokers ignore it.
const ExactTag = extension.TagExactFetch

// ResetProducerID is the producer ID of the abort marker after which a log has no producer state.
// No cluster assigns this ID.
const ResetProducerID = extension.ResetProducerID

// SpanMax is the maximum number of offsets that one append, and therefore one batch, may cover.
const SpanMax = math.MaxInt32

// BatchesMax is the maximum number of batches in one append.
const BatchesMax = 1 << 15

// Op is an operation on a partition of a mirror topic. Every operation completes when the whole log
// is committed, and returns the log end offset as the base offset of the response.
type Op byte

// The operations. Only OpAppend has records.
const (
	// OpAppend appends consecutive batches, the first of which must start at the log end offset. It
	// also raises the log start offset towards Offset.
	OpAppend Op = extension.OpMirrorAppend
	// OpEnd changes nothing.
	OpEnd Op = extension.OpMirrorEnd
	// OpSkip deletes all records and continues the log at Offset. The caller repeats it until the
	// response has that log start offset.
	OpSkip Op = extension.OpMirrorSkip
	// OpAbort aborts the open transactions.
	OpAbort Op = extension.OpMirrorAbort
	// OpReset appends the marker of ResetProducerID. It must follow OpAbort.
	OpReset Op = extension.OpMirrorReset
)

// AllowedIn reports whether the operation is valid for a topic in a state.
func (op Op) AllowedIn(s State) bool {
	switch op {
	case OpAppend:
		return s == Following
	case OpEnd:
		return s.ReadOnly()
	case OpSkip:
		return s == Starting || s == Following
	case OpAbort, OpReset:
		return s == Stopping
	}
	return false
}

// Request is the value of the tagged field. The leader rejects it with STALE_CONTROLLER_EPOCH unless
// the topic has this State and Source.
type Request struct {
	Op     Op
	Offset int64
	State  State
	Source string
}

const fixedBytes = 1 + 8

// Encode returns the encoded request.
func (r Request) Encode() []byte {
	b := append(make([]byte, 0, fixedBytes+len(r.State)+1+len(r.Source)), byte(r.Op))
	b = binary.BigEndian.AppendUint64(b, uint64(r.Offset))
	return append(append(append(b, r.State...), ' '), r.Source...)
}

// Decode decodes a request. Invalid input gives a request whose operation is never allowed.
func Decode(b []byte) Request {
	if len(b) < fixedBytes {
		return Request{}
	}
	state, source, _ := strings.Cut(string(b[fixedBytes:]), " ")
	return Request{Op: Op(b[0]), Offset: int64(binary.BigEndian.Uint64(b[1:])), State: State(state), Source: source}
}
