package fetchsession

import "github.com/moldau/moldau/broker/kafka"

const (
	// Sessionless is the epoch of a full fetch that has no session or closes its session.
	Sessionless       = -1
	sessionEpochFirst = 0
)

// Request holds the fields of a Fetch request that select and change a session.
type Request struct {
	Version      int16
	SessionID    int32
	SessionEpoch int32
	Topics       []Topic // referenced by Partitions and Forgotten
	Partitions   []Requested
	Forgotten    []Forgotten
}

// IsFull reports whether the request lists all of its partitions instead of continuing a session.
func (r *Request) IsFull() bool {
	return r.SessionEpoch == Sessionless || r.SessionEpoch == sessionEpochFirst
}

// Topic identifies a topic by name or, from version 13, by ID.
type Topic struct {
	Name []byte
	ID   kafka.UUID
}

// Requested is one partition of a Fetch request. Topic is an index into Request.Topics.
type Requested struct {
	Topic     int32
	Index     int32
	Epoch     int32 // current leader epoch, -1 below version 9
	LastEpoch int32 // last fetched epoch, -1 below version 12
	MaxBytes  int32
	Offset    int64
	Follows   Position
}

// Position holds the fields of a Requested that only followers send.
type Position struct {
	LogStart     int64 // -1 below version 5
	Durable      int64 // from Moldau's tagged field; -1 if absent
	DurableEpoch int32
	Grant        Grant
}

// Grant permits a stream. The zero value permits none.
type Grant struct {
	Directory int32 // identifies the follower's log directory within the session
	Window    int32 // the bytes that the streams of that directory may have unreported
}

// Forgotten is a partition to remove from a session. Topic is an index into Request.Topics.
type Forgotten struct {
	Topic, Index int32
}
