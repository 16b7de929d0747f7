package job

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/admin"
)

// State is the state of a job.
type State string

// The states of a job.
const (
	Waiting     State = "waiting" // for the lock
	Running     State = "running"
	Stopped     State = "stopped"     // by its user
	Interrupted State = "interrupted" // by the end of its process or of its credentials
	Failed      State = "failed"
	Done        State = "done"
	Dismissed   State = "dismissed"
)

// IsActive reports whether a process is working on the job.
func (s State) IsActive() bool { return s == Waiting || s == Running }

// Record is the stored state of a job. It holds no credentials and no contents of messages.
type Record struct {
	ID    string `json:"id"`
	Kind  string `json:"kind"`
	Topic string `json:"topic"`
	// Lock is the group whose member the job is while it runs, and its transactional ID. It is empty for a job that
	// stores nothing, and cannot be continued.
	Lock    string `json:"lock,omitempty"`
	Started int64  `json:"started"`
	State   State  `json:"state"`
	Error   string `json:"error,omitempty"`
	// Query and Body are those of the request that continues the job.
	Query string `json:"query"`
	Body  string `json:"body,omitempty"`

	Total   int            `json:"total"` // the expected number of messages, or 0
	Sent    int            `json:"sent"`
	To      map[string]int `json:"to"` // Sent by topic
	Skipped map[string]int `json:"skipped,omitempty"`
	Removed bool           `json:"removed,omitempty"`

	// Rows holds the rows that an import has sent, and Digest is their checksum.
	Rows   Set    `json:"rows,omitempty"`
	Digest uint64 `json:"digest,omitempty,string"`
	// Ends holds the offsets at which a redrive ends, by partition.
	Ends []int64 `json:"ends,omitempty"`
}

// Clone returns a copy that shares no memory with a record that changes.
func (r Record) Clone() Record {
	r.To, r.Skipped, r.Rows = maps.Clone(r.To), maps.Clone(r.Skipped), slices.Clone(r.Rows)
	return r
}

// Prefix returns the prefix of the groups and transactional IDs of a topic's jobs. They start with the topic's name,
// so that the ACLs of a tenant cover them.
func Prefix(topic string) string { return topic + ".moldau-" }

// IsGroup reports whether a group stores a job or the memory of redrives, and has no consumers.
func IsGroup(name string) bool {
	return strings.Contains(name, Prefix("")+"job.") || strings.Contains(name, Prefix("")+"redrive")
}

// Group returns the group that stores a job. The owner is any text that identifies a user.
func Group(topic, owner, id string) string { return topic + ownerInfix(owner) + id }

func ownerInfix(owner string) string {
	sum := sha256.Sum256([]byte(owner))
	return fmt.Sprintf("%sjob.%x.", Prefix(""), sum[:8])
}

// Load returns a stored job, or nil. A job that has ended without storing its result is Interrupted.
func Load(ctx context.Context, client *kgo.Client, topic, owner, id string) (*Record, error) {
	read := func() (*Record, error) {
		notes, err := ReadNotes[Record](ctx, client, Group(topic, owner, id), topic, false)
		return notes[0], err
	}
	r, err := read()
	if r == nil || !r.State.IsActive() {
		return r, err
	}
	holder, err := holderOf(ctx, client, r.Lock)
	if err != nil || r.isHolder(holder) {
		return r, err
	}
	r, err = read() // the job may have finished since the first read
	if r != nil && r.State.IsActive() {
		r.State = Interrupted
	}
	return r, err
}

func (r *Record) isHolder(holder string) bool { return strings.HasPrefix(holder, r.ID+".") }

// Key identifies one of a user's jobs.
type Key struct{ Topic, ID string }

// List returns the stored jobs of a user, in descending order of their IDs. After an error, the list may be partial.
func List(ctx context.Context, client *kgo.Client, owner string) ([]Key, error) {
	groups, err := kadm.NewClient(client).ListGroups(ctx)
	infix := ownerInfix(owner)
	var keys []Key
	for _, group := range groups.Groups() {
		topic, id, isJob := strings.Cut(group, infix)
		if isJob {
			keys = append(keys, Key{topic, id})
		}
	}
	slices.SortStableFunc(keys, func(a, b Key) int { return cmp.Compare(b.ID, a.ID) })
	return keys, err
}

// Stop stops a job that runs in another process.
func Stop(ctx context.Context, client *kgo.Client, r *Record) error {
	holder, err := holderOf(ctx, client, r.Lock)
	if err != nil || !r.isHolder(holder) {
		return err
	}
	return evict(ctx, client, r.Lock, holder)
}

// Dismiss removes a job that is not running. Without the Delete permission, the group remains until it expires.
func Dismiss(ctx context.Context, client *kgo.Client, on clock.Clock, topic, owner, id string) error {
	groups, group := kadm.NewClient(client), Group(topic, owner, id)
	deleted, err := groups.DeleteGroup(ctx, group)
	if cmp.Or(err, deleted.Err) == nil {
		return nil
	}
	metadata, err := new(encoder).encode(Note{Value: Record{State: Dismissed}})
	if err != nil {
		return err
	}
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: topic, At: -1, LeaderEpoch: -1, Metadata: metadata})
	ctx, cancel := timeout.Context(ctx, on, lockTimeout)
	defer cancel()
	for { // the group of a short job is still in its first rebalance
		err = groups.CommitAllOffsets(ctx, group, offsets)
		if !errors.Is(err, kerr.UnknownMemberID) || !on.Sleep(heartbeatInterval, ctx.Done()) {
			return err
		}
	}
}

// AccessError reports that a user may not store the progress of jobs.
type AccessError struct{ Topic string }

func (e *AccessError) Error() string {
	const format = "storing the progress requires Read on topic %s, and Read and Write on the groups and " +
		"transactional IDs with the prefix %[2]s; an administrator grants them with: moldau acl add --allow USER " +
		"--operation read --group %[2]s --prefixed; moldau acl add --allow USER --operation write " +
		"--transactional-id %[2]s --prefixed"
	return fmt.Sprintf(format, e.Topic, Prefix(e.Topic))
}

// CheckAccess returns an *AccessError if a user may not run a job with a lock. The topic must have its authorized
// operations. The coordinators authorize a request before they validate it, so invalid requests change nothing.
func CheckAccess(ctx context.Context, client *kgo.Client, topic kadm.TopicDetail, lock string) error {
	if IsDenied(topic, kadm.OpRead) {
		return &AccessError{topic.Topic}
	}
	for _, probe := range []kmsg.Request{
		&kmsg.HeartbeatRequest{Group: lock, MemberID: "probe"},
		&kmsg.EndTxnRequest{TransactionalID: lock, ProducerID: -1},
	} {
		err := send(ctx, client, probe)
		isExplained := errors.As(err, new(admin.ExplainedError)) // a service has denied the request itself
		if isExplained || isAccessDenied(err) {
			return &AccessError{topic.Topic}
		}
	}
	return nil
}

func isAccessDenied(err error) bool {
	return errors.Is(err, kerr.GroupAuthorizationFailed) || errors.Is(err, kerr.TransactionalIDAuthorizationFailed)
}

// IsDenied reports whether the brokers have listed the user's operations on a topic without op.
func IsDenied(topic kadm.TopicDetail, op kadm.ACLOperation) bool {
	return len(topic.AuthorizedOperations) > 0 && !slices.Contains(topic.AuthorizedOperations, op)
}
