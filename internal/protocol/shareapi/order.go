package shareapi

const (
	// BlockersMax is the maximum length of Order.Blockers.
	BlockersMax = 20
	// KeyBytesMax is the maximum length of Blocker.Key.
	KeyBytesMax = 128
)

// The reasons why an ordered share partition admits no new records.
const (
	LimitWaiting   = "waiting"   // moldau.share.order.waiting.max
	LimitState     = "state"     // the number of incomplete records, or of ranges with different states
	LimitMalformed = "malformed" // a batch whose keys cannot be read is not complete
)

// The states of a Blocker.
const (
	StateAvailable = "available"
	StateAcquired  = "acquired"
	StateDelayed   = "delayed" // by a backoff or by the delay header
	StateArchiving = "archiving"
)

// Order describes the waiting records of a share partition that is ordered by key.
type Order struct {
	// Waiting is the number of records that wait for an earlier record of their key.
	Waiting    int64 `json:"waiting"`
	WaitingMax int64 `json:"waitingMax"`
	// Limit is the reason why the partition admits no new records, or empty. A busy key with a backlog
	// keeps a healthy partition at its limit.
	Limit string `json:"limit,omitempty"`
	// StalledMs is the time since a partition at a limit has last admitted a record.
	StalledMs int64 `json:"stalledMs"`
	// Blockers lists the records with the longest queues. At a limit, the first one is its cause.
	Blockers []Blocker `json:"blockers"`
}

// Blocker is an incomplete record for which other records wait.
type Blocker struct {
	Offset     int64  `json:"offset"`
	State      string `json:"state"`
	Member     string `json:"member,omitempty"` // holds the lock
	Deliveries int16  `json:"deliveries"`
	// Waiting is the number of later records with the same key.
	Waiting int64 `json:"waiting"`
	// Key is the beginning of the key. It is nil if the client may not read the topic.
	Key []byte `json:"key,omitzero"`
}

// HideKeys removes the keys. o may be nil.
func (o *Order) HideKeys() {
	for i := 0; o != nil && i < len(o.Blockers); i++ {
		o.Blockers[i].Key = nil
	}
}
