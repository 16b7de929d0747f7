package api

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/server"
)

// cutOffPatience is how long a client may keep asking a cut-off broker for leaders before its connection
// is closed. Java's clients ask another broker only then. A tool that asks once keeps its connection.
const cutOffPatience = time.Second

// cutOffMessage explains the errors of a cut-off broker.
const cutOffMessage = "this broker is cut off from the cluster, so another broker may have taken over"

// Isolation describes the broker's contact with the active controller.
type Isolation interface {
	// CutOff reports whether the cluster may have moved on without this broker.
	CutOff() bool
	// ControllerSilence returns the time since the last response from an active controller.
	ControllerSilence() time.Duration
}

func (h *Handler) cutOff() bool { return h.cfg.Isolation != nil && h.cfg.Isolation.CutOff() }

// leaderUnknown reports whether a partition may have a leader of which this broker cannot learn. A
// partition with one replica cannot.
func (h *Handler) leaderUnknown(p *metaimage.Partition) bool {
	return p != nil && len(p.Replicas) > 1 && h.cutOff()
}

// withholdLeaders removes the leaders of replicated partitions from the response of a cut-off broker.
func (h *Handler) withholdLeaders(req *server.Request, resp *kmsg.MetadataResponse) {
	if !h.cutOff() {
		return
	}
	img := h.cfg.Manager.Image()
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if h.leaderUnknown(img.Partition(kafka.TopicPartition{Topic: t.TopicID, Partition: p.Partition})) {
				p.Leader = metaimage.NoLeader
				p.ErrorCode = int16(kafka.ErrLeaderNotAvailable)
				req.Conn.Dismiss(cutOffPatience)
			}
		}
	}
}

// probe responds to another broker's probe. It returns nil for any other request.
func (h *Handler) probe(r *kmsg.DescribeClusterRequest) kmsg.Response {
	if !peerhealth.IsProbe(r) || h.cfg.Isolation == nil {
		return nil
	}
	return peerhealth.NewProbeResponse(r, h.cfg.Isolation.ControllerSilence())
}
