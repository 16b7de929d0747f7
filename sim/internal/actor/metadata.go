package actor

import (
	"net/netip"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
)

// Refresh requests the leaders of topics if they are stale and were not just requested. It reports
// whether any metadata has ever been received.
func (c *Client) Refresh(topics []*Topic) bool {
	now := c.Env.Clock.Mono()
	if !c.Stale || (c.asked != 0 && now.Sub(c.asked) < refreshEvery) {
		return len(c.Brokers) > 0
	}
	l := c.Link(AnyNode)
	if l == nil {
		return false
	}
	req := kmsg.NewPtrMetadataRequest()
	c.SetVersion(req, c.LeastByID(MetadataByID))
	for _, t := range topics {
		one := kmsg.NewMetadataRequestTopic()
		if req.Version >= MetadataByID {
			one.TopicID = t.ID
		} else {
			one.Topic = kmsg.StringPtr(t.Spec.Name)
		}
		req.Topics = append(req.Topics, one)
	}
	c.asked = max(now, 1)
	resp, ok := c.Unrecorded(l, req).(*kmsg.MetadataResponse) // an operation would count as progress
	if !ok {
		return false
	}
	c.Learn(resp, topics)
	return len(c.Brokers) > 0
}

// Learn applies a Metadata response.
func (c *Client) Learn(resp *kmsg.MetadataResponse, topics []*Topic) {
	c.Stale = len(resp.Brokers) == 0
	c.Brokers = c.Brokers[:0]
	for i := range resp.Brokers {
		b := &resp.Brokers[i]
		c.Brokers = append(c.Brokers, KafkaBroker{b.NodeID, address(b.Host, b.Port)})
	}
	for _, l := range c.Links {
		if l.Node == AnyNode {
			l.Node = c.nodeAt(l.Addr)
		}
	}
	for i := range resp.Topics {
		response := &resp.Topics[i]
		topic := matchTopic(resp.Version, response, topics)
		if topic == nil || response.ErrorCode != 0 {
			c.Stale = c.Stale || (topic != nil && !topic.Gone())
			continue
		}
		for j := range response.Partitions {
			p := &response.Partitions[j]
			key := Part{topic.ID, p.Partition}
			if p.Leader < 0 {
				delete(c.Leaders, key)
				c.Stale = true
				continue
			}
			latest := leader{p.Leader, p.LeaderEpoch}
			c.Leaders[key] = c.cling(Role{part: key}, latest)
			c.Stale = c.Stale || c.Leaders[key] != latest
		}
		topic.learn(int32(len(response.Partitions)))
	}
}

// nodeAt returns the broker with the given address, or AnyNode if there is none.
func (c *Client) nodeAt(addr string) int32 {
	for _, b := range c.Brokers {
		if b.Addr == addr {
			return b.Node
		}
	}
	return AnyNode
}

// matchTopic returns the topic that a response entry refers to, or nil if it is unknown.
func matchTopic(version int16, response *kmsg.MetadataResponseTopic, topics []*Topic) *Topic {
	for _, t := range topics {
		if version >= MetadataByID && t.ID == response.TopicID || version < MetadataByID && response.Topic != nil && t.Spec.Name == *response.Topic {
			return t
		}
	}
	return nil
}

// LeastByID returns the minimum request version. If topic names may be reused, that is the first
// version with topic IDs.
func (c *Client) LeastByID(byID int16) int16 {
	if c.ByID {
		return byID
	}
	return AnyVersion
}

// address joins a host and a port in the format of transport.Network.
func address(host string, port int32) string {
	if a, err := netip.ParseAddr(host); err == nil && a.Is6() {
		host = "[" + host + "]"
	}
	return host + ":" + strconv.Itoa(int(port))
}

// Lead returns a partition's leader and a connection to it. The connection is nil if either is
// unavailable.
func (c *Client) Lead(topic *Topic, partition int32) (leader, *Link) {
	known, ok := c.Leaders[Part{topic.ID, partition}]
	if !ok {
		c.Stale = true
		return leader{AnyNode, history.Unknown}, nil
	}
	return known, c.Link(known.Node)
}
