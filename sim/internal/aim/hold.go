package aim

import (
	"encoding/binary"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/net/simnet"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	// headBytes is the size of a request's length, API key, version and correlation ID.
	headBytes = 12
	// responseHeadBytes is the size of a response's length and correlation ID.
	responseHeadBytes = 8
	// pendingMax is the maximum number of requests that a connection remembers.
	pendingMax = 128
	// fetchBytesMax is the size above which a fetch response is assumed to have records.
	fetchBytesMax = 1 << 10
	// timeoutUsual is the timeout of clients and followers.
	timeoutUsual = 3 * time.Second
)

// hold holds one message while the cluster changes. One of four messages is held until its sender
// has given up, so it arrives after the retry.
func (a *Aimer) hold(s *fault.Site) {
	m, ok := a.await(s, &a.messages, "aim.hold")
	if !ok {
		return
	}
	defer m.release()
	late := a.Now().Add(s.Between(timeoutUsual, timeoutUsual*3/2))
	a.change(s, m)
	if s.Rand.IntN(4) == 0 {
		s.Hold(late.Sub(a.Now()))
	} else {
		s.Hold(about(s, 5*time.Millisecond, time.Second))
	}
	s.Trace("delivers the %s", m.kind)
}

// connection divides the bytes of a connection into messages, and offers them to the lottery.
type connection struct {
	aimer      *Aimer
	node, peer *world.Node // see moment
	text       string
	control    bool // the connection goes to a controller's listener

	begun, raft         bool
	requests, responses frames
	pending             []request // requests without a response, oldest first
}

// request is the header of a request.
type request struct {
	key, version int16
	id           uint32
}

// tap returns the Tap of a connection to a node.
func (a *Aimer) tap(client, server, address string) simnet.Tap {
	c := &connection{
		aimer: a, node: a.host(server), peer: a.host(client), text: "(" + client + " calls " + server + ")",
		control: strings.HasSuffix(address, ":"+strconv.Itoa(world.ControllerPort)),
	}
	if c.node == nil || c.control && c.peer == nil {
		return nil
	}
	return c.written
}

// written implements simnet.Tap.
func (c *connection) written(w simnet.Written) {
	if !c.begun {
		c.begun, c.raft = true, len(w.Data) >= 4 && raftmeta.IsRaft([4]byte(w.Data))
	}
	switch {
	case c.raft && w.Response:
		c.offer(w, 0, "Raft response", 1, 0)
	case c.raft:
		c.offer(w, 0, "Raft request", 1, 0)
	case w.Response:
		c.responses.split(w.Data, responseHeadBytes, func(at int, head, frame []byte) { c.response(w, at, head, frame) })
	default:
		c.requests.split(w.Data, headBytes, func(at int, head, _ []byte) { c.request(w, at, head) })
	}
}

func (c *connection) request(w simnet.Written, at int, head []byte) {
	r := request{int16(binary.BigEndian.Uint16(head[4:])), int16(binary.BigEndian.Uint16(head[6:])), binary.BigEndian.Uint32(head[8:])}
	if r.key != kafka.KeyDurableReport {
		c.pending = append(c.pending[max(0, len(c.pending)-pendingMax):], r)
	}
	if weight := c.weight(r.key); weight > 0 {
		c.offer(w, at, c.name(r.key)+" request", weight, damWeight(r.key, weight, c.control, c.peer == nil))
	}
}

func (c *connection) response(w simnet.Written, at int, head, frame []byte) {
	for len(c.pending) > 0 {
		r := c.pending[0]
		c.pending = c.pending[1:]
		if r.id != binary.BigEndian.Uint32(head[4:]) {
			continue // a Produce request with acks=0
		}
		weight, content := c.weight(r.key), ""
		if c.peer == nil {
			weight = (weight + 1) / 2 // a late response to a client changes no node
		} else if kmsg.Key(r.key) == kmsg.Fetch && !c.control {
			content = fetched(r.version, frame)
		}
		if weight > 0 {
			c.offer(w, at, c.name(r.key)+" response"+content, weight, damWeight(r.key, weight, c.control, c.peer == nil))
		}
		return
	}
}

func (c *connection) offer(w simnet.Written, at int, name string, weight, dam int) {
	if !w.Held() {
		c.aimer.offer(name, weight, dam, func() moment {
			return moment{node: c.node, peer: c.peer, control: c.control, text: c.text, release: sync.OnceFunc(w.Hold(at))}
		})
	}
}

// offer offers a message to the holds and the dams, with a weight for each. It calls take at most
// once.
func (a *Aimer) offer(name string, hold, dam int, take func() moment) {
	taken := false
	if a.Has(Hold) {
		a.messages.offer(name, hold, func() moment {
			taken = true
			return take()
		})
	}
	if a.Has(Dam) && dam > 0 && !taken {
		a.dams.offer(name, dam, take)
	}
}

// name returns the name of an API on this connection.
func (c *connection) name(key int16) string {
	switch {
	case key == kafka.KeyDurableReport:
		return "DurableReport"
	case c.peer == nil:
		return "client " + kmsg.NameForKey(key)
	case c.control:
		return "controller " + kmsg.NameForKey(key)
	}
	return kmsg.NameForKey(key)
}

// weight returns the weight of an API on this connection. It is 0 for an API that is never held.
func (c *connection) weight(key int16) int {
	switch kmsg.Key(key) {
	case kmsg.ApiVersions, kmsg.Metadata, kmsg.FindCoordinator, kmsg.DescribeQuorum, kmsg.DescribeCluster, kmsg.DescribeTopicPartitions:
		return 0
	case kmsg.Produce, kmsg.EndTxn, kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.InitProducerID, kmsg.ShareAcknowledge:
		return 4
	case kmsg.BrokerHeartbeat, kmsg.ControllerRegistration:
		return 1
	case kmsg.Fetch:
		if c.control {
			return 2
		}
	}
	if c.peer != nil {
		return weightMax
	}
	return 1
}

// fetched describes the content of a response to a follower. The frame is nil if it was written in
// parts, which a leader does only for records.
func fetched(version int16, frame []byte) string {
	const records = " with records"
	resp := kmsg.FetchResponse{Version: version}
	if len(frame) <= responseHeadBytes || len(frame) > fetchBytesMax || resp.ReadFrom(frame[responseHeadBytes+1:]) != nil { // after the header's tags
		return records
	}
	content := ""
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			switch p := &resp.Topics[i].Partitions[j]; {
			case p.DivergingEpoch.EndOffset >= 0:
				return " with a diverging epoch"
			case p.ErrorCode != 0:
				return " with " + kafka.ErrorCode(p.ErrorCode).Name()
			case len(p.RecordBatches) > 0:
				content = records
			}
		}
	}
	return content
}

// frames finds the length-prefixed frames in one direction of a connection.
type frames struct {
	head [headBytes]byte
	have int // the number of bytes in head
	skip int // the number of bytes that remain of the current frame
}

// split calls found for each frame whose first size bytes end in data. The frame begins at data[at],
// or earlier if at is 0. The argument frame is nil unless data contains the whole frame.
func (f *frames) split(data []byte, size int, found func(at int, head, frame []byte)) {
	for at := 0; at < len(data); {
		if n := min(f.skip, len(data)-at); n > 0 {
			f.skip, at = f.skip-n, at+n
			continue
		}
		n := copy(f.head[f.have:size], data[at:])
		if f.have += n; f.have < size {
			return
		}
		length := 4 + int(binary.BigEndian.Uint32(f.head[:]))
		var frame []byte
		if n == size && length <= len(data)-at {
			frame = data[at : at+length]
		}
		found(at, f.head[:size], frame)
		f.have, f.skip, at = 0, max(0, length-size), at+n
	}
}
