package simtest

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/simhook/simcore"
)

// writeOrRead describes the messages that matchWriteOrRead matches.
const writeOrRead = "write or read"

// led returns the name of a partition if n is its leader, and otherwise "". Depending on its
// version, a message has the name or the ID of the topic.
func (c *Cluster) led(n *node, name string, id kafka.UUID, partition int32) string {
	image := c.controller.image()
	topic := image.TopicByName(name)
	if topic == nil {
		topic = image.Topic(id)
	}
	if topic == nil {
		return ""
	}
	if p := topic.Partition(partition); p == nil || p.Leader != n.id {
		return ""
	}
	return fmt.Sprintf("%s-%d", topic.Name, partition)
}

// matchRead matches a fetch response with records, and returns their partition.
func (c *Cluster) matchRead(x *exchange) string {
	switch response := x.response().(type) {
	case *kmsg.ShareFetchResponse:
		for _, topic := range response.Topics {
			for _, p := range topic.Partitions {
				if name := c.led(x.node, "", topic.TopicID, p.Partition); name != "" && len(p.Records) > 0 {
					return name
				}
			}
		}
	case *kmsg.FetchResponse:
		for _, topic := range response.Topics {
			for _, p := range topic.Partitions {
				if name := c.led(x.node, topic.Topic, topic.TopicID, p.Partition); name != "" && len(p.RecordBatches) > 0 {
					return name
				}
			}
		}
	}
	return ""
}

// matchWriteOrRead also matches a produce request on its way to a leader.
func (c *Cluster) matchWriteOrRead(x *exchange) string {
	request, ok := x.request.(*kmsg.ProduceRequest)
	if !ok || x.frame != nil {
		return c.matchRead(x)
	}
	for _, topic := range request.Topics {
		for _, p := range topic.Partitions {
			if name := c.led(x.node, topic.Topic, topic.TopicID, p.Partition); name != "" {
				return name
			}
		}
	}
	return ""
}

// matchAck matches a produce response that acknowledges a write, and returns its position.
func (c *Cluster) matchAck(x *exchange) string {
	if response, ok := x.response().(*kmsg.ProduceResponse); ok {
		for _, topic := range response.Topics {
			for _, p := range topic.Partitions {
				if name := c.led(x.node, topic.Topic, topic.TopicID, p.Partition); name != "" && p.ErrorCode == 0 {
					return fmt.Sprintf("%s at offset %d", name, p.BaseOffset)
				}
			}
		}
	}
	return ""
}

func (c *Cluster) planLostAck() plan {
	return plan{
		trigger: "acknowledged write", match: c.matchAck, text: "close the connection instead of responding",
		strikes: true,
		run: func(t *trigger) error {
			c.logf("%s: broker %d stored a write in %s, and client %q lost the connection before the acknowledgement", LostAck, t.node.id, t.subject, t.clientID)
			t.release(false)
			return nil
		},
	}
}

func (c *Cluster) planLeaderKilled(random *rand.Rand) plan {
	down := between(random, 3*time.Second, 6*time.Second)
	return plan{
		trigger: writeOrRead, match: c.matchWriteOrRead, flexible: true, text: fmt.Sprintf("kill the leader for %v", down),
		strikes: true,
		run: func(t *trigger) error {
			t.node.crash(simcore.Kill)
			t.release(false)
			c.logf("%s: killed broker %d, the leader of %s, which client %q was using", LeaderKilled, t.node.id, t.subject, t.clientID)
			return c.restart(LeaderKilled, t.node, down)
		},
	}
}

func (c *Cluster) planZoneLost(random *rand.Rand) plan {
	down := between(random, 10*time.Second, 20*time.Second)
	return plan{
		trigger: writeOrRead, match: c.matchWriteOrRead, flexible: true, text: fmt.Sprintf("cut the power of the leader's zone for %v", down),
		strikes: true,
		run: func(t *trigger) error {
			t.node.crash(simcore.PowerLoss)
			c.logf("%s: zone-%d lost power with broker %[2]d, the leader of %s, which client %q was using", ZoneLost, t.node.id, t.subject, t.clientID)
			defer t.release(false) // the client learns of the loss when the host is back
			return c.restart(ZoneLost, t.node, down)
		},
	}
}

func (c *Cluster) planRollingRestart(random *rand.Rand) plan {
	order, down := random.Perm(brokerCount), between(random, time.Second, 2*time.Second)
	return plan{
		trigger: writeOrRead, match: c.matchWriteOrRead, flexible: true,
		text: fmt.Sprintf("stop the brokers %d, %d and %d in turn for %v", order[0]+1, order[1]+1, order[2]+1, down),
		run: func(t *trigger) error {
			t.release(true)
			for _, i := range order {
				if err := c.awaitHealthy(); err != nil {
					return err
				}
				n := c.brokers[i]
				n.stop()
				c.advance(exposed)
				c.logf("%s: stopped broker %d", RollingRestart, n.id)
				if err := c.restart(RollingRestart, n, down); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// restart starts a broker after it has been down for the given time.
func (c *Cluster) restart(name Incident, n *node, down time.Duration) error {
	if err := c.sleep(down); err != nil {
		return err
	}
	if err := c.startNodes(n); err != nil {
		return err
	}
	c.logf("%s: restarted broker %d", name, n.id)
	return nil
}
