package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin/groupinfo"
	"github.com/moldau/moldau/internal/protocol/shareapi"
)

// ErrGroupNotEmpty matches the error for an operation that requires a group without members.
var ErrGroupNotEmpty = errors.New("the group has active members: stop its consumers first")

// GroupSummary is an entry in the list of groups.
type GroupSummary struct {
	Group        string `json:"group"`
	ProtocolType string `json:"protocolType"`
	State        string `json:"state"`
	Coordinator  int32  `json:"coordinator"`
	Type         string `json:"type"` // classic, consumer, share or streams
}

// Group describes a consumer group with its members and offsets.
type Group struct {
	Group        string        `json:"group"`
	State        string        `json:"state"`
	ProtocolType string        `json:"protocolType"`
	Protocol     string        `json:"protocol"`
	Coordinator  int32         `json:"coordinator"`
	Lag          *int64        `json:"lag"` // nil if the lag of any partition is unknown
	Members      []Member      `json:"members"`
	Offsets      []GroupOffset `json:"offsets"`
	Type         string        `json:"type"`                 // classic, consumer, share or streams
	Epoch        *int32        `json:"groupEpoch,omitempty"` // nil for a classic group
	// Topology is nil unless the group is a streams group.
	Topology []groupinfo.Subtopology `json:"topology,omitempty"`
}

// Member describes a member of a group.
type Member struct {
	MemberID   string  `json:"memberId"`
	InstanceID *string `json:"groupInstanceId"`
	ClientID   string  `json:"clientId"`
	ClientHost string  `json:"clientHost"`
	Partitions int     `json:"partitions"` // the number of assigned partitions
	// TargetPartitions is the size of the assignment that the member is moving to. It is nil if the group has no targets.
	TargetPartitions *int `json:"targetPartitions,omitempty"`
	// Protocol is classic or consumer in a consumer group, and empty in other groups.
	Protocol string `json:"protocol,omitempty"`
	// Tasks is nil unless the group is a streams group.
	Tasks *groupinfo.Tasks `json:"tasks,omitempty"`
}

// GroupOffset is the position of a group in one partition.
type GroupOffset struct {
	Topic           string `json:"topic"`
	Partition       int32  `json:"partition"`
	CommittedOffset *int64 `json:"committedOffset"` // nil if no offset is committed
	LogEndOffset    *int64 `json:"logEndOffset"`    // nil if the partition has no leader
	Lag             *int64 `json:"lag"`             // nil if the log end offset is unknown
	MemberID        string `json:"memberId"`
	ClientID        string `json:"clientId"`
	Error           string `json:"error,omitempty"` // the name of a Kafka error code
	// InFlight is nil unless the leader has reported it for a share group.
	InFlight *shareapi.InFlight `json:"inFlight,omitempty"`
}

// ListGroups returns all groups, sorted by name.
func (c *Client) ListGroups(ctx context.Context) ([]GroupSummary, error) {
	groups := []GroupSummary{}
	for _, shard := range c.raw.RequestSharded(ctx, kmsg.NewPtrListGroupsRequest()) {
		if shard.Err != nil {
			return nil, RequestError(shard.Err, "")
		}
		resp := shard.Resp.(*kmsg.ListGroupsResponse)
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return nil, RequestError(err, "")
		}
		for _, g := range resp.Groups {
			groups = append(groups, GroupSummary{g.Group, g.ProtocolType, g.GroupState, shard.Meta.NodeID, strings.ToLower(cmp.Or(g.GroupType, groupinfo.Classic))})
		}
	}
	slices.SortFunc(groups, func(a, b GroupSummary) int { return strings.Compare(a.Group, b.Group) })
	return slices.CompactFunc(groups, func(a, b GroupSummary) bool { return a.Group == b.Group }), nil
}

// describeGroups describes groups of any type, with their offsets if withOffsets is set.
func (c *Client) describeGroups(ctx context.Context, withOffsets bool, names ...string) (groups groupinfo.Groups, err error) {
	client := groupinfo.Client{Admin: c.adm, Raw: c.raw}
	err = Retry(ctx, func() (err error) {
		groups, err = client.Describe(ctx, names...)
		if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok && !shards.AllFailed {
			err = nil // the affected groups have the error
		}
		if withOffsets {
			client.ReadOffsets(ctx, groups)
		}
		for _, name := range names {
			err = errors.Join(err, transient(groups[name].Err))
		}
		return err
	})
	return groups, err
}

// DescribeGroups returns the named groups, sorted by name. The error may be a *PartialError.
func (c *Client) DescribeGroups(ctx context.Context, names ...string) ([]Group, error) {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	described, err := c.describeGroups(ctx, true, names...)
	if err != nil {
		return nil, RequestError(err, "")
	}
	consumed, err := c.readLogs(ctx, described)
	if err != nil {
		return nil, RequestError(err, "")
	}
	var failed PartialError
	groups := []Group{}
	for _, name := range names {
		if err := described[name].Err; err != nil {
			failed.Add("group "+name, err, "")
			continue
		}
		groups = append(groups, groupWithLag(described[name], &consumed))
	}
	return groups, failed.Err()
}

// DeleteGroupsOptions controls DeleteGroups.
type DeleteGroupsOptions struct {
	IfExists bool // a missing group is not an error
	DryRun   bool // only check that the groups could be deleted
}

// DeleteGroups deletes groups that have no members, including their offsets. It
// returns the sorted names of the deleted groups. Any error is a *PartialError.
func (c *Client) DeleteGroups(ctx context.Context, opts DeleteGroupsOptions, names ...string) ([]string, error) {
	remove := c.deleteGroup
	if opts.DryRun {
		remove = c.checkEmpty
	}
	var failed PartialError
	deleted := []string{}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		switch err := remove(ctx, name); {
		case err == nil:
			deleted = append(deleted, name)
		case !opts.IfExists || !errors.Is(err, kerr.GroupIDNotFound):
			failed.Add("delete group "+name, err, "")
		}
	}
	return deleted, failed.Err()
}

func (c *Client) deleteGroup(ctx context.Context, name string) error {
	return Retry(ctx, func() error {
		deleted, err := c.adm.DeleteGroups(ctx, name)
		if code := (*kerr.Error)(nil); err != nil && !errors.As(err, &code) {
			return changeError(err)
		}
		if err = cmp.Or(err, deleted[name].Err); errors.Is(err, kerr.NonEmptyGroup) {
			return ErrGroupNotEmpty
		}
		return err
	})
}

// checkEmpty returns ErrGroupNotEmpty if a group has members, and
// kerr.GroupIDNotFound if the group does not exist.
func (c *Client) checkEmpty(ctx context.Context, name string) error {
	described, err := c.describeGroups(ctx, false, name)
	switch g := described[name]; {
	case err != nil || g.Err != nil:
		return cmp.Or(err, g.Err)
	case len(g.Members) == 1:
		return detailf(ErrGroupNotEmpty, "the group has 1 member: stop its consumers first")
	case len(g.Members) > 1:
		return detailf(ErrGroupNotEmpty, "the group has %d members: stop its consumers first", len(g.Members))
	}
	return nil
}

// DeleteOffsets deletes the committed offsets of a group of the given type. A share group loses the
// offsets of all partitions of the topics.
func (c *Client) DeleteOffsets(ctx context.Context, group, groupType string, partitions kadm.TopicsSet) error {
	err := Retry(ctx, func() error {
		if groupType == groupinfo.Share {
			results, err := c.adm.DeleteShareGroupOffsets(ctx, group, partitions.Topics()...)
			return cmp.Or(err, results.Error())
		}
		results, err := c.adm.DeleteOffsets(ctx, group, partitions)
		return cmp.Or(err, results.Error())
	})
	return RequestError(err, "")
}
