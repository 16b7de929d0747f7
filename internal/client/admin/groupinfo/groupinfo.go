// Package groupinfo describes groups of every type in one form, for the command line and the console.
// It also defines their lag.
//
// Each group type has its own describe request, which reports groups of other types as not found.
// Describe therefore tries the types in turn. To support another type, add it to groupTypes.
package groupinfo

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/protocol/shareapi"
)

// Names of the group types.
const (
	Classic  = "classic"
	Consumer = "consumer"
	Share    = "share"
	Streams  = "streams"
)

// Group describes a group.
type Group struct {
	Name         string
	Type         string // empty if Err is set by the describe request
	State        string
	ProtocolType string
	Assignor     string
	Coordinator  int32
	// Epoch is the group epoch. It is nil for a classic group.
	Epoch   *int32
	Members []Member
	// Topology is nil unless the group is a streams group whose topics exist.
	Topology []Subtopology
	// Offsets holds the group's position in each partition. ReadOffsets sets it.
	Offsets kadm.OffsetResponses
	// Err is the error of the group's requests. It is kerr.GroupIDNotFound if the group does not exist.
	Err error

	shares   kadm.ShareOffsets
	inFlight map[topicPartition]*shareapi.InFlight
}

// Member describes a member of a group.
type Member struct {
	ID                   string
	InstanceID           *string
	ClientID, ClientHost string
	// Protocol is Classic or Consumer in a consumer group, which can contain members of both
	// protocols. It is empty in other groups.
	Protocol   string
	Subscribed []string
	Assigned   kadm.TopicsSet
	// Target is the assignment that the member is moving to. It is nil if the type has no targets.
	Target kadm.TopicsSet
	// Tasks is nil unless the group is a streams group.
	Tasks *Tasks
	// UserData is what the member of a classic group has sent to its assignor.
	UserData []byte
}

// Groups holds groups by name.
type Groups map[string]*Group

// Client sends the requests.
type Client struct {
	Admin *kadm.Client
	// Raw is the client behind Admin, for requests that kadm does not support. It may be nil.
	Raw *kgo.Client
}

// groupType holds the requests of one group type.
type groupType struct {
	name string
	// describe returns a result for each group whose coordinator responded.
	describe func(c Client, ctx context.Context, names []string) ([]*Group, error)
	// readOffsets sets Offsets or Err in each group.
	readOffsets func(c Client, ctx context.Context, groups Groups)
}

// groupTypes returns the supported types in the order in which Describe tries them.
func groupTypes() []groupType {
	return []groupType{
		{Classic, Client.describeClassic, Client.readCommitted},
		{Consumer, Client.describeConsumer, Client.readCommitted},
		{Streams, Client.describeStreams, Client.readCommitted},
		{Share, Client.describeShare, Client.readShareOffsets},
	}
}

// Describe returns a result for each named group. The error is that of a failed request, which is also
// the Err of the affected groups.
func (c Client) Describe(ctx context.Context, names ...string) (Groups, error) {
	out := Groups{}
	var failed error
	for _, name := range names {
		out[name] = &Group{Name: name, Err: kerr.GroupIDNotFound}
	}
	names = slices.Clone(names)
	for _, t := range groupTypes() {
		if len(names) == 0 {
			break
		}
		described, err := t.describe(c, ctx, names)
		if t.name != Classic && unsupported(err) {
			continue
		}
		byName := Groups{}
		for _, g := range described {
			byName[g.Name] = g
		}
		failed = errors.Join(failed, err)
		names = slices.DeleteFunc(names, func(name string) bool {
			switch g := byName[name]; {
			case g == nil && err != nil:
				out[name].Err = err
			case g == nil, errors.Is(g.Err, kerr.GroupIDNotFound), errors.Is(g.Err, kerr.UnsupportedVersion):
				return false
			case g.Err != nil:
				out[name].Err = g.Err
			default:
				g.Type, out[name] = t.name, g
			}
			return true
		})
	}
	return out, failed
}

// unsupported reports whether a request failed because the brokers do not have its API. The client
// does not export that error, so unsupported compares its text.
func unsupported(err error) bool {
	if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok {
		return shards.AllFailed && !slices.ContainsFunc(shards.Errs, func(e kadm.ShardError) bool { return !unsupported(e.Err) })
	}
	return err != nil && (errors.Is(err, kerr.UnsupportedVersion) || strings.Contains(err.Error(), "broker is too old"))
}

// ReadOffsets reads the offsets of the groups that have no error.
func (c Client) ReadOffsets(ctx context.Context, groups Groups) {
	for _, t := range groupTypes() {
		ofType := Groups{}
		for name, g := range groups { //det:ok copies a map into a map
			if g.Err == nil && g.Type == t.name {
				ofType[name] = g
			}
		}
		if len(ofType) > 0 {
			t.readOffsets(c, ctx, ofType)
		}
	}
}
