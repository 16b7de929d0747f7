package server

import (
	"encoding/binary"
	"errors"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/net/transport"
)

// Body is a response without its header. The responses of package kmsg implement it.
type Body interface {
	// AppendTo appends the encoded response to dst.
	AppendTo(dst []byte) []byte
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
	keyAPIVersions   = 18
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

const (
	// sendFileBytesMin is the smallest range sent with SendFile. Smaller ranges are read and
	// written together with adjacent chunks.
	sendFileBytesMin = 32 << 10
	// responseBufferBytesMax is the largest encoding buffer that a connection retains.
	responseBufferBytesMax = 16 << 10
	// gatherBytesMax is the most that is gathered from small chunks into one write.
	gatherBytesMax = 64 << 10
)

// sender is the part of transport.Conn that sendStreamed uses.
type sender interface {
	Write(p []byte) (int, error)
	SendFile(f vfs.File, off, n int64) (int64, error)
}

// sendStreamed writes a streamed response. It gathers small chunks into one write and sends large
// file ranges with SendFile.
func sendStreamed(to sender, a response, s Streamed, buf []byte) (rest []byte, sent int64, err error) {
	defer s.Sent()
	chunks := s.Chunks()
	buf = a.appendHeader(append(buf[:0], 0, 0, 0, 0))
	size := int64(len(buf)) - 4
	for _, c := range chunks {
		size += c.size()
	}
	binary.BigEndian.PutUint32(buf, uint32(size))
	flush := func() error {
		if len(buf) == 0 {
			return nil
		}
		_, err := to.Write(buf)
		buf = buf[:0]
		return err
	}
	left := size + 4 - int64(len(buf))
	for i, c := range chunks {
		left -= c.size()
		if c.File == nil {
			if n := len(c.Bytes) - 1; n >= bound.Of("server.gather-bytes", gatherBytesMax, 64, 1024) { // the last byte waits for Verify
				if err := flush(); err != nil {
					return buf, 0, err
				}
				if _, err := to.Write(c.Bytes[:n]); err != nil {
					return buf, 0, err
				}
				c.Bytes = c.Bytes[n:]
			}
			buf = append(buf, c.Bytes...)
			continue
		}
		if c.N >= bound.Of[int64]("server.sendfile-bytes", sendFileBytesMin, 1, 1024) {
			if err := flush(); err != nil {
				return buf, 0, err
			}
			n := c.N
			if left == 0 {
				n-- // if nothing follows, hold back the last byte until Verify
			}
			if done, err := to.SendFile(c.File, c.Off, n); err != nil {
				if errors.Is(err, transport.ErrUnread) || errors.Is(err, transport.ErrShortFile) {
					s.Unread(i, c.Off+done, err)
				}
				return buf, 0, err
			}
			c.Off, c.N = c.Off+n, c.N-n
		}
		if c.N == 0 {
			continue
		}
		if len(buf) >= bound.Of("server.gather-bytes", gatherBytesMax, 64, 1024) {
			if err := flush(); err != nil {
				return buf, 0, err
			}
		}
		old := len(buf)
		buf = append(buf, make([]byte, c.N)...)
		if n, err := c.File.ReadAt(buf[old:], c.Off); n < int(c.N) { // the log may have been truncated since the read was planned
			s.Unread(i, c.Off+int64(n), err)
			return buf[:0], 0, transport.ErrShortFile
		}
	}
	if !s.Verify() {
		return buf[:0], 0, transport.ErrShortFile
	}
	if err := flush(); err != nil {
		return buf, 0, err
	}
	return buf, size + 4, nil
}
