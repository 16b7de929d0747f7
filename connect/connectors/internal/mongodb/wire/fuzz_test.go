package wire

import (
	"bytes"
	"encoding/binary"
	"net"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/bson"
)

// replay is a socket on which the server has sent the given bytes.
type replay struct {
	net.Conn
	received *bytes.Reader
}

func (r replay) Read(p []byte) (int, error) { return r.received.Read(p) }
func (replay) Write(p []byte) (int, error)  { return len(p), nil }
func (replay) SetDeadline(time.Time) error  { return nil }
func (replay) Close() error                 { return nil }

// firstResponse returns the message that responds to the first request of a connection.
func firstResponse(body bson.Doc) []byte {
	message := append(make([]byte, headerBytes), body...)
	binary.LittleEndian.PutUint32(message, uint32(len(message)))
	binary.LittleEndian.PutUint32(message[8:], 1)
	binary.LittleEndian.PutUint32(message[12:], opMsg)
	return message
}

// FuzzResponse checks that a cursor returns only valid documents.
func FuzzResponse(f *testing.F) {
	valid := firstResponse(bson.D("ok", 1, "cursor", bson.D("id", int64(0), "ns", "a.b", "firstBatch", bson.A(bson.D("text", "x")))))
	f.Add(valid)
	f.Add(bytes.Replace(valid, []byte("\x02text"), []byte("\x03text"), 1))
	f.Add(firstResponse(bson.D("ok", 0, "code", 11600, "errmsg", "interrupted", "errorLabels", bson.A("ResumableChangeStreamError"))))
	f.Fuzz(func(t *testing.T, received []byte) {
		c := &Conn{options: &Options{}, socket: replay{received: bytes.NewReader(received)}}
		cursor, err := c.Query(t.Context(), "a", bson.D("find", "b"))
		if bytes.Equal(received, valid) && (err != nil || len(cursor.Batch) != 1) {
			t.Fatalf("the valid response gave %v, %v", cursor, err)
		}
		if err != nil {
			return
		}
		for _, d := range cursor.Batch {
			if err := d.Validate(); err != nil {
				t.Errorf("document %x: %v", []byte(d), err)
			}
		}
	})
}
