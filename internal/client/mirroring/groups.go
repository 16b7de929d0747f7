package mirroring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/client/admin/groupinfo"
	"github.com/moldau/moldau/internal/java/regex"
)

// Group is a group with its committed offsets.
type Group struct {
	Name    string
	Active  bool // it has members
	Share   bool // its offsets are the start offsets of a share group
	Offsets kadm.Offsets
}

// pieceOffsets is the number of offsets after which GroupPieces completes a piece.
const pieceOffsets = 50_000

// Groups returns the consumer, streams and share groups that match, sorted by name. With an error, it
// returns the groups that it could read.
func (c *Cluster) Groups(ctx context.Context, match regex.Matcher) (groups []Group, err error) {
	err = c.GroupPieces(ctx, match, func(piece []Group) { groups = append(groups, piece...) })
	slices.SortFunc(groups, compareGroups)
	return groups, err
}

func compareGroups(a, b Group) int { return cmp.Compare(a.Name, b.Name) }

// GroupPieces is like Groups, but holds few offsets at a time. Each piece is sorted by name, and is not empty.
func (c *Cluster) GroupPieces(ctx context.Context, match regex.Matcher, visit func([]Group)) error {
	listed, err := c.Admin().ListGroups(ctx)
	var names, shares []string
	for _, g := range listed.Sorted() {
		selected, matchErr := match(g.Group)
		switch {
		case matchErr != nil:
			err = cmp.Or(err, fmt.Errorf("group %s: %w", g.Group, matchErr))
		case !selected:
		case g.ProtocolType == "share":
			shares = append(shares, g.Group)
		case slices.Contains([]string{"", "consumer", "streams"}, g.ProtocolType):
			names = append(names, g.Group)
		}
	}
	var piece []Group
	offsets := 0
	flush := func() {
		slices.SortFunc(piece, compareGroups)
		visit(piece)
		piece = nil
		offsets = 0
	}
	add := func(g Group, failed error) {
		if failed != nil && !errors.Is(failed, kerr.GroupIDNotFound) {
			err = cmp.Or(err, fmt.Errorf("group %s: %w", g.Name, failed))
			return
		}
		g.Active = isActive(listed[g.Name])
		piece = append(piece, g)
		g.Offsets.Each(func(kadm.Offset) { offsets++ })
		if offsets >= pieceOffsets {
			flush()
		}
	}
	for name, r := range groupinfo.Committed(ctx, c.Admin(), names) {
		g := Group{Name: name, Offsets: r.Fetched.Offsets()}
		g.Offsets.KeepFunc(func(o kadm.Offset) bool { return o.At >= 0 })
		add(g, cmp.Or(r.Err, r.Fetched.Error()))
	}
	c.eachShareGroup(ctx, shares, add)
	if len(piece) > 0 {
		flush()
	}
	return err
}

// eachShareGroup calls visit with the start offsets of each named group, or with its error.
func (c *Cluster) eachShareGroup(ctx context.Context, names []string, visit func(Group, error)) {
	var pieces groupinfo.Pieces
	for piece := range pieces.Of(names) {
		described, failed := c.Admin().DescribeShareGroupOffsets(ctx, piece...)
		for _, name := range piece {
			d, ok := described[name]
			if !ok {
				d.Err = cmp.Or(failed, errNoResponse)
			}
			groupinfo.Observe(&pieces, d.Offsets)
			g := Group{Name: name, Share: true}
			d.Offsets.Each(func(o kadm.ShareOffset) {
				if o.StartOffset >= 0 {
					g.Offsets.AddOffset(o.Topic, o.Partition, o.StartOffset, -1)
				}
			})
			visit(g, cmp.Or(d.Err, d.Offsets.Error()))
		}
	}
}

func isActive(g kadm.ListedGroup) bool {
	return !slices.Contains([]string{"", "empty", "dead"}, strings.ToLower(g.State))
}

// FindGroup returns the group with a name in a sorted list, or a group without a name.
func FindGroup(groups []Group, name string) Group {
	i, found := slices.BinarySearchFunc(groups, name, func(g Group, name string) int { return cmp.Compare(g.Name, name) })
	if !found {
		return Group{}
	}
	return groups[i]
}

// GroupNames returns the sorted and distinct names of the selected groups.
func GroupNames(groups []Group, selected func(Group) bool) (names []string) {
	for _, g := range groups {
		if selected(g) {
			names = append(names, g.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// DeleteGroup deletes a group without members. A missing group is no error.
func (c *Cluster) DeleteGroup(ctx context.Context, group string) error {
	_, err := c.Admin().DeleteGroup(ctx, group)
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil
	}
	return err
}

// DeleteOffsets deletes offsets of a group without members.
func (c *Cluster) DeleteOffsets(ctx context.Context, g Group, partitions kadm.TopicsSet) error {
	if g.Share { // these requests name only topics
		deleted, err := c.Admin().DeleteShareGroupOffsets(ctx, g.Name, slices.Sorted(maps.Keys(partitions))...)
		return cmp.Or(err, deleted.Error())
	}
	deleted, err := c.Admin().DeleteOffsets(ctx, g.Name, partitions)
	return cmp.Or(err, deleted.Error())
}

// Commit commits offsets for a group without members. It drops their leader epochs, which belong to
// another cluster or to truncated records. A share group forgets its acknowledgements beyond the offsets.
func (c *Cluster) Commit(ctx context.Context, g Group, offsets []kadm.Offset) (err error) {
	if len(offsets) == 0 {
		return nil
	}
	var all kadm.Offsets
	for _, o := range offsets {
		o.LeaderEpoch = -1
		all.Add(o)
	}
	if g.Share {
		altered, failed := c.Admin().AlterShareGroupOffsets(ctx, g.Name, all)
		err = cmp.Or(failed, altered.Error())
	} else {
		err = c.Admin().CommitAllOffsets(ctx, g.Name, all)
	}
	if err != nil {
		return fmt.Errorf("cannot commit the offsets of group %s: %w", g.Name, err)
	}
	return nil
}

// OffsetCopier copies the offsets of groups. It remembers what it has committed.
type OffsetCopier struct {
	copied map[string]Offsets // by group
}

// set stores the offset of a partition. It sets the partitions before it to -1 if they have no offset.
func (o Offsets) set(topic string, partition int32, at int64) {
	list := o[topic]
	for len(list) <= int(partition) {
		list = append(list, -1)
	}
	list[partition] = at
	o[topic] = list
}

// Retain forgets all groups except the given ones.
func (o *OffsetCopier) Retain(groups map[string]bool) {
	maps.DeleteFunc(o.copied, func(name string, _ Offsets) bool { return !groups[name] })
}

// Copy commits the offsets of the source's groups in the target, and returns the errors. It covers the
// partitions in ends, and limits the offsets to those ends. It skips groups with members in the target.
func (o *OffsetCopier) Copy(ctx context.Context, target *Cluster, source []Group, ends Offsets) (errs []error) {
	existing, err := target.Groups(ctx, func(name string) (bool, error) { return FindGroup(source, name).Name != "", nil })
	if err != nil {
		return []error{fmt.Errorf("cannot read the target's group offsets: %w", err)}
	}
	if o.copied == nil {
		o.copied = map[string]Offsets{}
	}
	for _, from := range source {
		to := FindGroup(existing, from.Name)
		if to.Active {
			delete(o.copied, from.Name)
			continue
		}
		copied := Offsets{}
		changes := o.changes(from, to, ends, copied)
		o.copied[from.Name] = copied
		if err := target.Commit(ctx, from, changes); err != nil {
			errs = append(errs, err)
			continue
		}
		for _, c := range changes {
			copied.set(c.Topic, c.Partition, c.At)
		}
	}
	return errs
}

// changes returns the offsets to commit for a group. An offset moves back only if the group runs in the
// source, or if this copier has committed it. Otherwise the group may have moved to the target.
func (o *OffsetCopier) changes(from, to Group, ends, copied Offsets) (changes []kadm.Offset) {
	for _, want := range from.Offsets.Sorted() {
		end, ok := ends.At(want.Topic, want.Partition)
		if !ok {
			continue
		}
		want.At = min(want.At, end)
		have, exists := to.Offsets.Lookup(want.Topic, want.Partition)
		last, known := o.copied[from.Name].At(want.Topic, want.Partition)
		own := exists && (known && last == have.At || have.At == want.At)
		if own {
			copied.set(want.Topic, want.Partition, have.At)
		}
		switch {
		case exists && have.At == want.At && have.Metadata == want.Metadata:
		case !exists || want.At >= have.At || own || from.Active:
			changes = append(changes, want)
		}
	}
	return changes
}
