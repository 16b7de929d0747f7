package tenancy

import (
	"encoding/binary"
	"hash/crc32"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// Measurement is the size of the logs of one tenant that a broker leads.
type Measurement struct {
	Bytes int64
	// Cover is the sum of the hashes of the measured partitions. The covers of all brokers add up to
	// Whole if every partition that has a leader was measured exactly once.
	Cover, Whole int64
}

// NewMeasurement returns an empty measurement of a tenant's partitions in an image.
func NewMeasurement(img *metaimage.Image, t *tenant.Tenant) *Measurement {
	m := &Measurement{}
	for topic := range topicsOf(img, t) {
		for index, p := range topic.Partitions() {
			if p.Leader != metaimage.NoLeader {
				m.Whole += hashOf(kafka.TopicPartition{Topic: topic.ID, Partition: index})
			}
		}
	}
	return m
}

// Add adds the log of a partition.
func (m *Measurement) Add(id kafka.TopicPartition, bytes int64) {
	m.Bytes, m.Cover = m.Bytes+bytes, m.Cover+hashOf(id)
}

func hashOf(id kafka.TopicPartition) int64 {
	return int64(crc32.ChecksumIEEE(binary.BigEndian.AppendUint32(id.Topic[:], uint32(id.Partition))))
}

// unsettledMax is how long a broker waits for reports that cover each partition once.
const unsettledMax = 3 * time.Second

// storage is a broker's estimate of the size of a tenant's logs in the whole cluster.
//
// Brokers measure at different times, so a partition whose leader has just changed is in two reports
// or in none. The first case would reject writes of a tenant that is far below its limit. The
// estimate therefore follows the reports only while they cover each partition once.
type storage struct {
	local     Measurement // Bytes includes the batches that were admitted since the measurement
	elsewhere int64       // the rest of the estimate
	// unsettledSince is when the reports stopped adding up. It is valid if unsettled is set.
	unsettledSince clock.Mono
	unsettled      bool
}

func (s *storage) total() int64 { return s.local.Bytes + s.elsewhere }

// measured replaces the local measurement without changing the total. admitted is the value of
// local.Bytes from before the measurement began, so batches that arrived since then still count.
func (s *storage) measured(m Measurement, admitted int64) {
	s.elsewhere -= m.Bytes - admitted
	m.Bytes += s.local.Bytes - admitted
	s.local = m
}

// settle adopts the sum of the other brokers' reports if it fits the local measurement.
func (s *storage) settle(others Usage, now clock.Mono) {
	fits := s.local.Cover+others.Cover == s.local.Whole
	if !fits && !s.unsettled {
		s.unsettledSince = now
	}
	if s.unsettled = !fits; fits || now.Sub(s.unsettledSince) > unsettledMax {
		s.elsewhere = others.Bytes
	}
}
