package wire

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"net"
	"slices"
	"strings"
	"testing"
)

// sink is a connection that records what the client sends.
type sink struct {
	net.Conn
	sent bytes.Buffer
}

func (s *sink) Write(p []byte) (int, error) { return s.sent.Write(p) }

// replay returns a connection on which the server has sent the given bytes.
func replay(received []byte) (*Conn, *sink) {
	out := &sink{}
	return &Conn{conn: out, in: bufio.NewReaderSize(bytes.NewReader(received), bufferBytes)}, out
}

func frames(packets ...string) (out []byte) {
	for _, p := range packets {
		out = append(binary.LittleEndian.AppendUint32(out, uint32(len(p))), p...)
	}
	return out
}

const (
	okPacket  = "\x00\x00\x00"
	eofPacket = "\xfe\x00\x00"
)

// FuzzHandshake checks that no server can obtain the password in clear text without TLS.
func FuzzHandshake(f *testing.F) {
	const password = "the password of the user"
	nonce := strings.Repeat("n", nonceBytes)
	greeting := "\x0a8.4\x00\x01\x00\x00\x00" + nonce[:8] + "\x00\x00\x02" + strings.Repeat("\x00", 16) + nonce[8:] + "\x00"
	accepted := frames(greeting+nativePlugin, okPacket)
	if c, _ := replay(accepted); c.handshake(Config{}) != nil {
		f.Fatal("the seeds do not pass the greeting")
	}
	f.Add(accepted)
	f.Add(frames(greeting+cachingPlugin, "\x01\x04", "\x01no key"))
	f.Add(frames(greeting, "\xff\x15\x04#28000denied"))
	for _, plugin := range []string{nativePlugin, cachingPlugin, sha256Plugin, clearPlugin, ed25519Plugin} {
		f.Add(frames(greeting, "\xfe"+plugin+"\x00"+nonce, "\x01\x03", okPacket))
	}
	f.Fuzz(func(t *testing.T, received []byte) {
		c, out := replay(received)
		_ = c.handshake(Config{User: "ann", Password: password}) // most inputs are malformed
		if bytes.Contains(out.sent.Bytes(), []byte(password)) {
			t.Errorf("the client sent its password: %q", out.sent.Bytes())
		}
	})
}

// FuzzResult checks that all rows of a result have the same number of columns.
func FuzzResult(f *testing.F) {
	f.Add(frames("\x02", "a", "b", eofPacket, "\x01x\xfb", "\x00\xfc\x01\x00y", eofPacket))
	f.Add(frames("\x02", "a", "b", eofPacket, "\x01x\x01y", "\x01x", eofPacket))
	f.Add(frames("\x01", "a", eofPacket, "\xfe\xff\xff\xff\xff\xff\xff\xff\xff", eofPacket))
	f.Add(frames(okPacket))
	f.Fuzz(func(t *testing.T, received []byte) {
		c, _ := replay(received)
		rows, _ := c.Query("SELECT 1") // the rows before an error must also be complete
		if slices.ContainsFunc(rows, func(row []string) bool { return len(row) != len(rows[0]) }) {
			t.Errorf("the rows differ in length: %q", rows)
		}
	})
}
