package harness

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/net/transport"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	OperatorWait     = 10 * time.Second // timeout for a connection and for a response
	operatorTries    = 20
	operatorAgain    = 500 * time.Millisecond
	responseBytesMax = 16 << 20 // bytes
	uncleanType      = 1        // election type
	GroupsTopic      = "__consumer_offsets"
)

// electUnclean acts as an operator after a node has lost a log directory and restarted. It requests
// unclean elections for partitions that have no intact replica, or only out-of-sync ones. It
// returns when stop is closed.
func (r *run) electUnclean(n *world.Node, stop <-chan struct{}) {
	for range operatorTries {
		asked := r.losses.without(r.partitions(), r.world.Nodes())
		for _, f := range r.abandoned() {
			if !slices.Contains(asked, f) {
				asked = append(asked, f)
			}
		}
		sortPartitions(asked)
		if len(asked) == 0 {
			return
		}
		resp, err := r.requestElection(n, asked, stop)
		if err == nil && resp.ErrorCode == 0 {
			r.traceElections(resp)
			return
		}
		for _, f := range asked {
			r.maybeElected(f)
		}
		if !r.world.Sleep(operatorAgain, stop) {
			return
		}
	}
	r.trace("operator", "no election on "+n.Host)
}

// abandoned returns the partitions that have neither a leader nor a candidate, if faults explain
// that. Such partitions have no replica to wait for.
func (r *run) abandoned() (list []PartitionKey) {
	newest := r.newestImage()
	for f := range r.partitions() { //det:ok the caller sorts them
		topic := newest.TopicByName(f.Topic)
		if topic == nil || topic.Partition(f.Partition) == nil {
			continue
		}
		p := topic.Partition(f.Partition)
		if p.Leader == metaimage.NoLeader && len(p.ISR)+len(p.ELR) == 0 && r.explained(f) {
			list = append(list, f)
		}
	}
	return list
}

func (r *run) requestElection(n *world.Node, asked []PartitionKey, stop <-chan struct{}) (*kmsg.ElectLeadersResponse, error) {
	conn, err := r.world.Fabric.Join("operator", nil).Dial(n.Address(), OperatorWait, stop)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }() // nothing more is sent
	req := kmsg.NewPtrElectLeadersRequest()
	req.Version, req.ElectionType = 2, uncleanType
	for _, f := range asked { // sorted by topic
		if i := len(req.Topics); i == 0 || req.Topics[i-1].Topic != f.Topic {
			t := kmsg.NewElectLeadersRequestTopic()
			t.Topic = f.Topic
			req.Topics = append(req.Topics, t)
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, f.Partition)
	}
	return roundTrip(conn, req)
}

// roundTrip sends one request on a new connection and reads the response.
func roundTrip(conn transport.Conn, req *kmsg.ElectLeadersRequest) (*kmsg.ElectLeadersResponse, error) {
	if err := conn.SetReadTimeout(OperatorWait); err != nil {
		return nil, err
	}
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)); err != nil {
		return nil, err
	}
	var size [4]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n < 5 || n > responseBytesMax {
		return nil, fmt.Errorf("invalid response size %d", n)
	}
	body := make([]byte, n)
	if _, err := io.ReadFull(conn, body); err != nil {
		return nil, err
	}
	resp := kmsg.NewPtrElectLeadersResponse()
	resp.SetVersion(req.Version)
	return resp, resp.ReadFrom(body[5:]) // correlation id, no tagged fields
}

// resetGroups reports to the checkers that a partition of the offsets topic may have lost the state of its groups.
func (r *run) resetGroups(partition int32) {
	for _, name := range r.recorder.GroupsIn(partition) {
		r.recorder.Event(history.Event{Kind: history.EventGroupReset, Node: history.Unknown, Name: name})
	}
}

// traceElections traces the partitions for which the operator's request elected a leader.
func (r *run) traceElections(resp *kmsg.ElectLeadersResponse) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 {
				r.trace("operator", fmt.Sprintf("unclean leader of %s-%d", t.Topic, p.Partition))
			}
		}
	}
}
