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

	"github.com/moldau/moldau/internal/java/regex"
)

// Group is a group with its committed offsets.
type Group struct {
	Name    string
	Active  bool // it has members
	Share   bool // its offsets are the start offsets of a share group
	Offsets kadm.Offsets
}

// groupsMax is the maximum number of groups in one OffsetFetch request.
const groupsMax = 500

// Groups returns the consumer, streams and share groups that match, sorted by name. With an error, it
// returns the groups that it could read.
func (c *Cluster) Groups(ctx context.Context, match regex.Matcher) (groups []Group, err error) {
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
	for chunk := range slices.Chunk(names, groupsMax) {
		fetched := c.Admin().FetchManyOffsets(ctx, chunk...)
		for _, name := range chunk {
			r := fetched[name]
			if failed := cmp.Or(r.Err, r.Fetched.Error()); failed != nil && !errors.Is(failed, kerr.GroupIDNotFound) {
				err = cmp.Or(err, fmt.Errorf("group %s: %w", name, failed))
				continue
			}
			offsets := r.Fetched.Offsets()
			offsets.KeepFunc(func(o kadm.Offset) bool { return o.At >= 0 })
			groups = append(groups, Group{Name: name, Active: isActive(listed[name]), Offsets: offsets})
		}
	}
	for chunk := range slices.Chunk(shares, groupsMax) {
		described, failed := c.Admin().DescribeShareGroupOffsets(ctx, chunk...)
		for _, name := range chunk {
			d, ok := described[name]
			if !ok {
				d.Err = cmp.Or(failed, errNoResponse)
			}
			if failed := cmp.Or(d.Err, d.Offsets.Error()); failed != nil && !errors.Is(failed, kerr.GroupIDNotFound) {
				err = cmp.Or(err, fmt.Errorf("group %s: %w", name, failed))
				continue
			}
			g := Group{Name: name, Active: isActive(listed[name]), Share: true}
			d.Offsets.Each(func(o kadm.ShareOffset) {
				if o.StartOffset >= 0 {
					g.Offsets.AddOffset(o.Topic, o.Partition, o.StartOffset, -1)
				}
			})
			groups = append(groups, g)
		}
	}
	slices.SortFunc(groups, func(a, b Group) int { return cmp.Compare(a.Name, b.Name) })
	return groups, err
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
	copied map[offsetKey]int64
}

type offsetKey struct {
	group, topic string
	partition    int32
}

// Copy commits the offsets of the source's groups in the target, and returns the errors. It covers the
// partitions in ends, and limits the offsets to those ends. It skips groups with members in the target.
func (o *OffsetCopier) Copy(ctx context.Context, target *Cluster, source []Group, ends Offsets) (errs []error) {
	existing, err := target.Groups(ctx, func(name string) (bool, error) { return FindGroup(source, name).Name != "", nil })
	if err != nil {
		return []error{fmt.Errorf("cannot read the target's group offsets: %w", err)}
	}
	copied := map[offsetKey]int64{}
	for _, from := range source {
		to := FindGroup(existing, from.Name)
		if to.Active {
			continue
		}
		changes := o.changes(from, to, ends, copied)
		if err := target.Commit(ctx, from, changes); err != nil {
			errs = append(errs, err)
			continue
		}
		for _, c := range changes {
			copied[offsetKey{from.Name, c.Topic, c.Partition}] = c.At
		}
	}
	o.copied = copied
	return errs
}

// changes returns the offsets to commit for a group. An offset moves back only if the group runs in the
// source, or if this copier has committed it. Otherwise the group may have moved to the target.
func (o *OffsetCopier) changes(from, to Group, ends Offsets, copied map[offsetKey]int64) (changes []kadm.Offset) {
	for _, want := range from.Offsets.Sorted() {
		end, ok := ends.At(want.Topic, want.Partition)
		if !ok {
			continue
		}
		want.At = min(want.At, end)
		key := offsetKey{from.Name, want.Topic, want.Partition}
		have, exists := to.Offsets.Lookup(want.Topic, want.Partition)
		last, known := o.copied[key]
		own := exists && (known && last == have.At || have.At == want.At)
		if own {
			copied[key] = have.At
		}
		switch {
		case exists && have.At == want.At && have.Metadata == want.Metadata:
		case !exists || want.At >= have.At || own || from.Active:
			changes = append(changes, want)
		}
	}
	return changes
}
