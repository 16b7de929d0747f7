package server

import (
	"encoding/binary"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/disk/vfs"
)

// Body is a response without its header. The responses of package kmsg implement it.
type Body interface {
	// AppendTo appends the encoded response to dst.
	AppendTo(dst []byte) []byte
}

// Reusable is a Body whose memory can serve another request once the response of its Slot is encoded.
type Reusable interface {
	Body
	// Encoded is called at most once, after the last call of AppendTo.
	Encoded()
}

// Streamed is a Body that is partly stored in files. The server does not call its AppendTo method.
type Streamed interface {
	Body
	// Chunks returns the parts of the response in order. The server calls it once.
	Chunks() []Chunk
	// Verify reports whether the bytes read from files are still the intended ones. The server
	// calls it before it sends the last bytes. If it returns false, the server closes the
	// connection without completing the response.
	Verify() bool
	// Unread is called if the file of a chunk, counted from 0, cannot be read at a position. The
	// response is not completed.
	Unread(chunk int, at int64, err error)
	// Sent is called once, after the chunks were sent or sending was abandoned.
	Sent()
}

// Deferred is a Body that is not available yet. It completes a Slot immediately. When the Slot
// reaches the head of the ring, the connection's writer waits for the actual response.
type Deferred interface {
	Body
	// Await waits for the response. Returning false closes the connection.
	Await() (Body, bool)
}

// Serial is a Deferred with several responses.
type Serial interface {
	Deferred
	// More reports whether the server must call Await again, after it has sent the last result.
	More() bool
}

// Chunk is a part of a streamed response: either Bytes, or N bytes of File starting at Off.
type Chunk struct {
	Bytes []byte
	File  vfs.File
	Off   int64
	N     int64
}

func (c Chunk) size() int64 {
	if c.File != nil {
		return c.N
	}
	return int64(len(c.Bytes))
}

// response is a Body with the fields of its header.
type response struct {
	body          Body // nil sends nothing (Produce with acks=0)
	correlationID int32
	flexible      bool // header with tagged fields
	disconnect    bool // close the connection instead of responding
}

const (
	keyProduce       = 0
	keyFetch         = 1
	keyDurableReport = kafka.KeyDurableReport
	keyMetadata      = 3
	keySASLHandshake = 17
	keyAPIVersions   = 18
	keyAuthenticate  = 36
)

func (r *Request) response(body Body) response {
	return response{
		body:          body,
		correlationID: r.CorrelationID,
		// ApiVersions responses use header version 0 at every version, so that a client that does
		// not know the version can read them.
		flexible: r.Flexible && r.Key != keyAPIVersions,
	}
}

// appendFrame appends the complete frame of a response that is not streamed.
func (a response) appendFrame(dst []byte) []byte {
	start := len(dst)
	dst = a.appendHeader(append(dst, 0, 0, 0, 0))
	dst = a.body.AppendTo(dst)
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst
}

func (a response) appendHeader(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(a.correlationID))
	if a.flexible {
		dst = append(dst, 0)
	}
	return dst
}

// responseBufferBytesMax is the largest encoding buffer that a connection retains.
const responseBufferBytesMax = 16 << 10
