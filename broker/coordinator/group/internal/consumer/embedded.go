package consumer

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// The embedded consumer protocol is the format of the subscriptions and assignments that classic
// members exchange. Each version only appends fields.

// embeddedVersionMax is the highest known version of the embedded consumer protocol.
const embeddedVersionMax = 3

// embeddedReader decodes the embedded consumer protocol without trusting its lengths.
type embeddedReader struct{ kafka.Reader }

func (r *embeddedReader) text() string { return string(r.Take(int(r.Int16()))) }

func (r *embeddedReader) userData() []byte { return r.Take(max(int(r.Int32()), 0)) }

// each calls element for each element of an array.
func (r *embeddedReader) each(element func()) {
	for n := r.Int32(); n > 0 && !r.Bad(); n-- {
		element()
	}
}

func (r *embeddedReader) partitions() (list []int32) {
	r.each(func() { list = append(list, r.Int32()) })
	return list
}

// decodeSubscription decodes the metadata of a classic member's protocol.
func decodeSubscription(b []byte) (*kmsg.ConsumerMemberMetadata, bool) {
	r := embeddedReader{kafka.NewReader(b)}
	s := &kmsg.ConsumerMemberMetadata{Version: r.Int16()}
	r.each(func() { s.Topics = append(s.Topics, r.text()) })
	r.userData()
	if s.Version >= 1 {
		r.each(func() {
			s.OwnedPartitions = append(s.OwnedPartitions, kmsg.ConsumerMemberMetadataOwnedPartition{Topic: r.text(), Partitions: r.partitions()})
		})
	}
	if s.Version >= 2 {
		s.Generation = r.Int32()
	}
	if s.Version >= 3 {
		s.Rack = new(string(r.Take(max(int(r.Int16()), 0))))
	}
	return s, s.Version >= 0 && !r.Bad()
}

// decodeAssignment decodes the assignment of a classic member, which may be empty.
func decodeAssignment(b []byte) (a kmsg.ConsumerMemberAssignment, ok bool) {
	if len(b) == 0 {
		return a, true
	}
	r := embeddedReader{kafka.NewReader(b)}
	a.Version = r.Int16()
	r.each(func() {
		a.Topics = append(a.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: r.text(), Partitions: r.partitions()})
	})
	a.UserData = r.userData()
	return a, a.Version >= 0 && !r.Bad()
}

// encodeAssignment returns the assignment of a classic member in the version of its subscription.
func (g *Group) encodeAssignment(mb *member) []byte {
	r := kafka.NewReader(mb.classic.protocols[0].Metadata)
	a := kmsg.ConsumerMemberAssignment{Version: min(max(r.Int16(), 0), embeddedVersionMax)}
	for _, t := range g.named(mb.assigned.partitions()).TopicPartitions {
		a.Topics = append(a.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	return a.AppendTo(nil)
}
