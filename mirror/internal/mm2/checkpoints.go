package mm2

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/mirror/internal/mm2/batches"
	"github.com/moldau/moldau/mirror/internal/mm2/link"
	"github.com/moldau/moldau/mirror/internal/mm2/state"
)

// checkpoint is a translated offset of a group.
type checkpoint struct {
	group string
	state.Partition
	upstream, downstream int64
	metadata             string
}

// pageLookup is a translation that needs a page of the runs topic.
type pageLookup struct{ page, offset int64 }

// checkpointer translates the offsets of the source's groups. One goroutine owns it.
type checkpointer struct {
	*flow
	emitted map[checkpoint]bool  // the result of the previous round
	paged   map[pageLookup]int64 // the lookups of the previous round, so that idle groups cost no fetch
}

func newCheckpointer(f *flow) *checkpointer { return &checkpointer{flow: f} }

// emit writes the checkpoints that have changed.
func (c *checkpointer) emit(ctx context.Context) error {
	all, partial := c.translate(ctx)
	if len(all) == 0 && partial != nil {
		return partial
	}
	emitted := map[checkpoint]bool{}
	var records []*kgo.Record
	for _, one := range all {
		if emitted[one] = true; !c.emitted[one] {
			records = append(records, state.Checkpoint(one.group, c.remote(one.Topic), one.Index, one.upstream, one.downstream, one.metadata))
		}
	}
	topic := link.Compacted(c.Policy.Checkpoints(c.Source), 1, c.CheckpointReplicas)
	if _, err := c.target.control.Ensure(ctx, topic); err != nil { // clients find a source by this topic, even if it is empty
		return err
	}
	if err := c.target.control.Append(ctx, topic, records); err != nil {
		c.emitted = nil
		return err
	}
	c.emitted = emitted
	return partial
}

// translate returns the checkpoints of all selected groups, sorted by group. If some groups cannot be
// read, it returns the others together with the error.
func (c *checkpointer) translate(ctx context.Context) (all []checkpoint, partial error) {
	partitions := c.board.partitions()
	if partitions == nil {
		return nil, errNotReady
	}
	all, partial = c.sourceOffsets(ctx, partitions)
	// The offsets belong to the copied topics only if those topics still exist after the request.
	source, err := c.source.control.Describe(ctx, topicsOf(partitions))
	if err != nil {
		return nil, err
	}
	paged, translated := map[pageLookup]int64{}, all[:0]
	for _, one := range all {
		found, err := c.journal.lookup(one.Partition, source.Topic(one.Topic).IDText(), one.upstream)
		if errors.Is(err, errUntranslatable) {
			continue
		}
		if one.downstream = found.Target; err == nil && found.Page >= 0 {
			one.downstream, err = c.fromPage(ctx, one.Partition, pageLookup{found.Page, one.upstream}, paged)
		}
		if err != nil {
			return nil, err
		}
		translated = append(translated, one)
	}
	c.paged = paged
	c.untranslated.Store(int64(len(all) - len(translated)))
	return translated, partial
}

// sourceOffsets returns the offsets that the selected groups have committed for the partitions.
func (c *checkpointer) sourceOffsets(ctx context.Context, partitions []state.Partition) (all []checkpoint, partial error) {
	admin := c.source.control.Admin
	listed, partial := admin.ListGroups(ctx)
	var groups []string
	for _, g := range listed.Sorted() {
		selected, err := c.Groups.Match(g.Group)
		if err != nil {
			partial = fmt.Errorf("group %s: %w", g.Group, err)
		}
		if selected && (g.ProtocolType == "" || g.ProtocolType == "consumer" || g.ProtocolType == "streams") {
			groups = append(groups, g.Group)
		}
	}
	fetched := admin.FetchManyOffsets(ctx, groups...)
	for _, group := range groups {
		if err := fetched[group].Err; err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			partial = fmt.Errorf("group %s: %w", group, err)
		}
		for _, o := range fetched[group].Fetched.Sorted() {
			p := state.Partition{Topic: o.Topic, Index: o.Partition}
			if _, copied := slices.BinarySearchFunc(partitions, p, state.Partition.Compare); copied && o.Err == nil && o.At >= 0 {
				all = append(all, checkpoint{group: group, Partition: p, upstream: o.At, metadata: o.Metadata})
			}
		}
	}
	if partial != nil {
		partial = fmt.Errorf("cannot read the group offsets of cluster %s: %w", c.Source, partial)
	}
	return all, partial
}

// fromPage translates an offset with a page of the runs topic, and adds the result to paged.
func (c *checkpointer) fromPage(ctx context.Context, p state.Partition, lookup pageLookup, paged map[pageLookup]int64) (int64, error) {
	if offset, ok := c.paged[lookup]; ok {
		paged[lookup] = offset
		return offset, nil
	}
	client := c.target.control
	if _, err := client.Describe(ctx, []string{c.RunsTopic()}); err != nil {
		return 0, err
	}
	parts, err := client.Records(ctx, []link.Read{{Partition: state.Partition{Topic: c.RunsTopic()}, From: batches.Cursor{Next: lookup.page, Epoch: -1}}}, 1)
	if err != nil {
		return 0, fmt.Errorf("cannot read the runs in cluster %s: %w", c.Target, err)
	}
	if len(parts) == 0 || len(parts[0].Records) == 0 || parts[0].Records[0].Offset != lookup.page {
		return 0, fmt.Errorf("topic %s in cluster %s has no committed record at offset %d", c.RunsTopic(), c.Target, lookup.page)
	}
	offset, err := state.TranslatePage(parts[0].Records[0], p, lookup.offset)
	if err == nil {
		paged[lookup] = offset
	}
	return offset, err
}

// syncGroups commits the translated offsets in the target. It never moves a group backward, and the
// coordinator rejects the commit if the group has members.
func (c *checkpointer) syncGroups(ctx context.Context) error {
	all, partial := c.translate(ctx)
	byGroup := map[string][]checkpoint{}
	for _, one := range all {
		byGroup[one.group] = append(byGroup[one.group], one)
	}
	admin, groups := c.target.control.Admin, slices.Sorted(maps.Keys(byGroup))
	current := admin.FetchManyOffsets(ctx, groups...)
	for _, group := range groups {
		var ahead kadm.Offsets
		for _, one := range byGroup[group] {
			if have, ok := current[group].Fetched.Lookup(c.remote(one.Topic), one.Index); !ok || have.Err == nil && have.At < one.downstream {
				ahead.Add(kadm.Offset{Topic: c.remote(one.Topic), Partition: one.Index, At: one.downstream, LeaderEpoch: -1, Metadata: one.metadata})
			}
		}
		err := current[group].Err
		if (err == nil || errors.Is(err, kerr.GroupIDNotFound)) && len(ahead) > 0 {
			results, sendErr := admin.CommitOffsets(ctx, group, ahead)
			err = cmp.Or(sendErr, results.Error())
		}
		if err != nil && !errors.Is(err, kerr.UnknownMemberID) && !errors.Is(err, kerr.RebalanceInProgress) {
			partial = fmt.Errorf("cannot commit the offsets of group %s in cluster %s: %w", group, c.Target, err)
		}
	}
	return partial
}

// topicsOf returns the topics of sorted partitions. The result is not nil.
func topicsOf(partitions []state.Partition) []string {
	topics := []string{}
	for _, p := range partitions {
		if len(topics) == 0 || topics[len(topics)-1] != p.Topic {
			topics = append(topics, p.Topic)
		}
	}
	return topics
}
