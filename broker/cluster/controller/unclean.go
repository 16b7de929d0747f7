package controller

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// UncleanElection describes the election of a leader that was in neither the ISR nor the ELR (C1).
// Its log may be missing committed records.
type UncleanElection struct {
	Topic     string
	Partition int32
	Leader    int32
}

// UncleanElections returns the unclean elections in records, which apply to img.
func UncleanElections(img *metaimage.Image, records []metarecord.Record) []UncleanElection {
	var out []UncleanElection
	joined := make(map[kafka.TopicPartition][]int32) // the ISR after the preceding records
	for _, r := range records {
		c, ok := r.(*metarecord.PartitionChange)
		if !ok {
			continue
		}
		id := kafka.TopicPartition{Topic: kafka.UUID(c.TopicID), Partition: c.PartitionID}
		p := img.Partition(id)
		clean := c.Leader < 0 || p == nil || p.InISR(c.Leader) || p.InELR(c.Leader) || slices.Contains(joined[id], c.Leader)
		if c.ISR != nil {
			joined[id] = c.ISR
		}
		if clean {
			continue
		}
		out = append(out, UncleanElection{Topic: img.Topic(kafka.UUID(c.TopicID)).Name, Partition: c.PartitionID, Leader: c.Leader})
	}
	return out
}
