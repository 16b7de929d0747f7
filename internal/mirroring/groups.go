package mirroring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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
	Offsets kadm.Offsets
}

// groupsMax is the maximum number of groups in one OffsetFetch request.
const groupsMax = 500

// Groups returns the consumer and streams groups that match, sorted by name. shares lists the share
// groups, whose state is not a set of offsets. With an error, it returns the groups that it could read.
func (c *Cluster) Groups(ctx context.Context, match regex.Matcher) (groups []Group, shares []string, err error) {
	listed, err := c.Admin().ListGroups(ctx)
	var names []string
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
			state := strings.ToLower(listed[name].State)
			groups = append(groups, Group{Name: name, Active: state != "" && state != "empty" && state != "dead", Offsets: offsets})
		}
	}
	return groups, shares, err
}

// Commit commits offsets for a group without members. It drops their leader epochs, which belong to
// another cluster or to truncated records.
func (c *Cluster) Commit(ctx context.Context, group string, offsets []kadm.Offset) error {
	if len(offsets) == 0 {
		return nil
	}
	var all kadm.Offsets
	for _, o := range offsets {
		o.LeaderEpoch = -1
		all.Add(o)
	}
	if err := c.Admin().CommitAllOffsets(ctx, group, all); err != nil {
		return fmt.Errorf("cannot commit the offsets of group %s: %w", group, err)
	}
	return nil
}

// OffsetCopier copies the offsets of groups. It remembers what it has committed.
type OffsetCopier struct {
	// All commits even the offsets that the target already has, so that they do not expire soon.
	All bool

	copied map[offsetKey]int64
}

type offsetKey struct {
	group, topic string
	partition    int32
}

// Copy commits the offsets of the source's groups in the target, and returns the errors. It covers the
// partitions in ends, and limits the offsets to those ends. It skips groups with members in the target.
func (o *OffsetCopier) Copy(ctx context.Context, target *Cluster, source []Group, ends Offsets) (errs []error) {
	find := func(groups []Group, name string) (Group, bool) {
		i, found := slices.BinarySearchFunc(groups, name, func(g Group, name string) int { return cmp.Compare(g.Name, name) })
		if !found {
			return Group{}, false
		}
		return groups[i], true
	}
	existing, _, err := target.Groups(ctx, func(name string) (bool, error) {
		_, found := find(source, name)
		return found, nil
	})
	if err != nil {
		return []error{fmt.Errorf("cannot read the target's group offsets: %w", err)}
	}
	copied := map[offsetKey]int64{}
	for _, from := range source {
		to, _ := find(existing, from.Name)
		if to.Active {
			continue
		}
		changes := o.changes(from, to, ends, copied)
		if err := target.Commit(ctx, from.Name, changes); err != nil {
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
		case exists && have.At == want.At && have.Metadata == want.Metadata && !o.All:
		case !exists || want.At >= have.At || own || from.Active:
			changes = append(changes, want)
		}
	}
	return changes
}
