package mqtt

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"net"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

var check = conntest.Check

func FuzzPacket(f *testing.F) {
	m := message{topic: "a/b", qos: 1, id: 7, payload: []byte("x"), properties: []property{{id: propUser, name: "n", text: "v"}}}
	f.Add(m.packet(true).encode())
	f.Add([]byte("\x20\x06\x00\x00\x03\x21\x00\x0a"))
	f.Add([]byte("\x30\xff\xff\xff\x7f"))
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := readPacket(bufio.NewReader(bytes.NewReader(b)))
		if err != nil {
			return
		}
		_ = (&conn{v5: true}).parseConnAck(p) // must not panic
		if m, err := parseMessage(p, true); err == nil && !bytes.HasSuffix(p.body, m.payload) {
			t.Errorf("the payload %x is not the end of %x", m.payload, p.body)
		}
	})
}

func TestInvalidConfiguration(t *testing.T) {
	c := conntest.Config{"mqtt.server.uri": "tcp://127.0.0.1:0", "mqtt.topics": "a"}
	for _, filter := range []string{"a/#/b", "a+", "$share/g", "$share/g/", "$share/+/a", "a\x01"} {
		conntest.WantProblem(t, Source(), c.With("mqtt.topics="+filter), "mqtt.topics", "must")
	}
	conntest.WantProblem(t, Source(), c.With("mqtt.server.uri=ws://127.0.0.1:0"), "mqtt.server.uri", "WebSockets")
	conntest.WantProblem(t, Source(), c.With("mqtt.ssl.trust.store.path=ca.pem"), "mqtt.server.uri", "ssl://")
	conntest.WantProblem(t, Source(), c.With("exactly.once.support=required"), "exactly.once.support", "at least once")
	conntest.WantProblem(t, Sink(), c.With("mqtt.topic=a/#"), "mqtt.topic", "wildcards")
	conntest.WantProblem(t, Sink(), c.With("mqtt.topic=${value}"), "mqtt.topic", "placeholders")
}

// scripted starts a broker that follows one script for each connection. A step ">HEX" sends bytes,
// and a step "<HEX" expects a packet that starts with those bytes.
func scripted(t *testing.T, scripts ...string) conntest.Config {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	done := make(chan struct{})
	t.Cleanup(func() { check(t, l.Close()); <-done })
	go func() {
		defer close(done)
		for _, script := range scripts {
			c, err := l.Accept()
			if err != nil {
				t.Errorf("no connection for %s", script)
				return
			}
			in := bufio.NewReader(c)
			for _, step := range strings.Fields(script) {
				b, _ := hex.DecodeString(step[1:])
				if step[0] == '>' {
					_, _ = c.Write(b) // a later step detects a failure
				} else if p, err := readPacket(in); err != nil || !bytes.HasPrefix(p.encode(), b) {
					t.Errorf("got %x (%v), want %s", p.encode(), err, step)
					break
				}
			}
			_ = c.Close()
		}
	}()
	return conntest.Config{"mqtt.server.uri": "tcp://" + l.Addr().String(), "mqtt.topics": "a", "mqtt.keepalive.interval.seconds": "3600"}
}

// The source falls back to MQTT 3.1.1, keeps a message with the flag DUP, drops a repetition within
// one connection, and acknowledges only the stored messages.
func TestAcknowledgesAfterCommit(t *testing.T) {
	c := scripted(t, "<10 >20020001", "<10 >20020100 <82 >3a06000161000531 >3a06000161000531 >3406000161000632 >3206000161000733 >9003000101 <40020005 <50020006 <e000")
	s := (&sdktest.Bench{T: t, Connector: Source(), Config: c, Offsets: map[string]map[string]any{}}).Open()
	defer s.Close()
	records, err := s.Task.Poll(t.Context())
	if check(t, err); len(records) != 4 || !s.Task.(sdk.Acknowledging).CommitDue() {
		t.Fatalf("got %v, want three messages and the offset of the subscription", records)
	}
	s.Store(&records[1])
	check(t, s.Task.Commit(t.Context(), s.Offsets))
}

// The sink reports the acknowledged messages of a broken connection, and a denied message.
func TestPartialAcknowledgement(t *testing.T) {
	const accept = "<10 >2003000000 "
	task := conntest.OpenSink(t, Sink(), scripted(t, accept+"<32 <32 <32 >40020001 >40020003", accept+"<32 <32 >4003000110 >4003000287 <e000"))
	records := conntest.Numbered("t", 3)
	if err := task.Put(t.Context(), records); sdk.Written(err) != 1 || !sdk.IsRetriable(err) {
		t.Errorf("got %v after %d records", err, sdk.Written(err))
	}
	if err := task.Put(t.Context(), records[1:]); sdk.Written(err) != 1 || sdk.IsRetriable(err) {
		t.Errorf("got %v after %d records", err, sdk.Written(err))
	}
}
