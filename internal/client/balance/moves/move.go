package moves

import (
	"cmp"
	"strconv"
	"time"
)

// Move is the target state of one partition. A plan has at most one Move for each partition.
type Move struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// From is the replica list that the plan is based on. If it is set, the move
	// fails when the partition has neither these replicas nor the replicas in To.
	From []int32 `json:"from,omitempty"`
	// To is the target replica list. Its first broker becomes the leader, unless the
	// topic's leader racks select another. If To has
	// the same brokers as the partition, no data moves between brokers. If To
	// is nil, only Dirs applies.
	To []int32 `json:"to,omitempty"`
	// Dirs maps a broker to the log directory that must hold its replica.
	Dirs map[int32]string `json:"dirs,omitempty"`
	// Bytes is the size of one replica. It is the estimate until the move starts.
	Bytes  int64  `json:"bytes"`
	Reason string `json:"reason,omitempty"`
}

// Key identifies a partition.
type Key struct {
	Topic     string
	Partition int32
}

// Key returns the partition that m moves.
func (m Move) Key() Key { return Key{m.Topic, m.Partition} }

// String returns the partition in the form "orders-3".
func (k Key) String() string { return k.Topic + "-" + strconv.Itoa(int(k.Partition)) }

// Compare orders keys by topic and then by partition.
func (k Key) Compare(other Key) int {
	return cmp.Or(cmp.Compare(k.Topic, other.Topic), cmp.Compare(k.Partition, other.Partition))
}

// Limits restricts the load that moves cause. A zero field selects its default.
type Limits struct {
	// Throttle is the rate at which each broker sends and receives moving
	// replicas, in bytes per second. The default is no throttle.
	Throttle int64 `json:"throttle,omitempty"`
	// DiskThrottle is the rate at which each broker copies replicas between its
	// log directories, in bytes per second. The default is Throttle.
	DiskThrottle int64 `json:"diskThrottle,omitempty"`
	// PerBroker is the number of concurrent moves that copy data from or to one broker. The default is 5.
	PerBroker int `json:"perBroker,omitempty"`
	// Total is the number of concurrent moves that copy data. The default is 50.
	Total int `json:"total,omitempty"`
	// Leaders is the number of concurrent moves that only change the leader. The default is 100.
	Leaders int `json:"leaders,omitempty"`
	// Stall is how long a move may make no progress before it is canceled and
	// reported as failed. The default is 10 minutes.
	Stall time.Duration `json:"stall,omitempty"`
}

// WithDefaults returns l with the default in each zero field.
func (l Limits) WithDefaults() Limits {
	l.DiskThrottle = cmp.Or(l.DiskThrottle, l.Throttle)
	l.PerBroker, l.Total, l.Leaders = cmp.Or(l.PerBroker, 5), cmp.Or(l.Total, 50), cmp.Or(l.Leaders, 100)
	l.Stall = cmp.Or(l.Stall, 10*time.Minute)
	return l
}

// State is the state of a move.
type State string

// The states of a move. Done, Failed and Canceled are final.
const (
	Pending  State = "pending"
	Running  State = "running"
	Done     State = "done"
	Failed   State = "failed"
	Canceled State = "canceled"
)

// Status is the progress of one move.
type Status struct {
	Move
	State       State  `json:"state"`
	BytesCopied int64  `json:"bytesCopied"`
	BytesTotal  int64  `json:"bytesTotal"` // Bytes times the number of replicas to copy
	Error       string `json:"error,omitempty"`
}

// Progress is the progress of a plan.
type Progress struct {
	Moves       []Status `json:"moves"` // in the order of the plan
	Pending     int      `json:"pending"`
	Running     int      `json:"running"`
	Done        int      `json:"done"`
	Failed      int      `json:"failed"`
	Canceled    int      `json:"canceled"`
	BytesCopied int64    `json:"bytesCopied"`
	BytesTotal  int64    `json:"bytesTotal"`
	// Throttle is the current rate in bytes per second, or 0 if there is no throttle.
	Throttle int64 `json:"throttle"`
	// Slowed is the reason why the moves run below their limits, or "".
	Slowed string `json:"slowed,omitempty"`
}

// Finished reports whether every move is in a final state.
func (p Progress) Finished() bool { return p.Pending+p.Running == 0 }

// Add appends the moves of a later plan.
func (p *Progress) Add(later Progress) {
	p.Moves = append(p.Moves, later.Moves...)
	p.Pending, p.Running, p.Done = p.Pending+later.Pending, p.Running+later.Running, p.Done+later.Done
	p.Failed, p.Canceled = p.Failed+later.Failed, p.Canceled+later.Canceled
	p.BytesCopied, p.BytesTotal = p.BytesCopied+later.BytesCopied, p.BytesTotal+later.BytesTotal
	p.Throttle, p.Slowed = later.Throttle, later.Slowed
}
