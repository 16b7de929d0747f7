package fetchsession

import "github.com/moldau/moldau/broker/kafka"

// A standard session follows Kafka's protocol instead of Moldau's. An Apache Kafka follower requests a partition again
// only if its position has changed, needs every partition in the response to a full request, and has a connection for
// each of its fetcher threads.

// BeginStandard is like Begin for a standard session.
func (s *Follower) BeginStandard(r *Request) kafka.ErrorCode {
	for i := range r.Partitions {
		r.Partitions[i].Follows.Grant = Grant{}
	}
	if r.IsFull() {
		s.all.leave(s)
		s.restartWait()
	} else if !s.standard {
		return kafka.ErrFetchSessionIDNotFound
	}
	s.standard = true
	return s.begin(r)
}

// Unlisted calls add for each partition of the session that has no update, because it is throttled or this broker does
// not know its leader epoch. listed has the other partitions. Call it only after a full request.
func (s *Follower) Unlisted(listed map[kafka.TopicPartition]bool, add func(kafka.TopicPartition)) {
	for i := range s.parts {
		if p := &s.parts[i]; !listed[p.ID] {
			add(p.ID)
		}
	}
}
