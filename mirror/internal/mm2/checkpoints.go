package mm2

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin/groupinfo"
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

// pieceCheckpoints is the number of checkpoints after which a piece is complete. A piece has only whole groups.
const pieceCheckpoints = 50_000

// checkpointer translates the offsets of the source's groups. One goroutine owns it.
type checkpointer struct {
	*flow
	// emitted holds the sorted hashes of the previous round's checkpoints, which can be millions.
	emitted []uint64
	seed    maphash.Seed
	paged   map[pageLookup]int64 // the lookups of the previous round, so that idle groups cost no fetch
}

func newCheckpointer(f *flow) *checkpointer { return &checkpointer{flow: f, seed: maphash.MakeSeed()} }

// emit writes the checkpoints that have changed.
func (c *checkpointer) emit(ctx context.Context) error {
	previous := c.emitted
	var emitted []uint64
	err := c.translate(ctx, func(piece []checkpoint) error {
		var hashes []uint64
		var records []*kgo.Record
		for _, one := range piece {
			hash := maphash.Comparable(c.seed, one)
			hashes = append(hashes, hash)
			_, unchanged := slices.BinarySearch(previous, hash)
			if !unchanged {
				remote := c.remote(one.Topic)
				r := state.Checkpoint(one.group, remote, one.Index, one.upstream, one.downstream, one.metadata)
				records = append(records, r)
			}
		}
		topic := link.Compacted(c.Policy.Checkpoints(c.Source), 1, c.CheckpointReplicas)
		_, err := c.target.control.Ensure(ctx, topic) // clients find a source by this topic, even if it is empty
		if err != nil {
			return err
		}
		err = c.target.control.Append(ctx, topic, records)
		if err == nil {
			emitted = append(emitted, hashes...)
		}
		c.emitted = emitted
		return err
	})
	slices.Sort(c.emitted)
	return err
}

// translate calls visit with the checkpoints of the selected groups in pieces, sorted by group. If some groups
// cannot be read, it passes the others, and then returns the error. Otherwise it calls visit at least once.
func (c *checkpointer) translate(ctx context.Context, visit func([]checkpoint) error) error {
	partitions := c.board.partitions()
	if partitions == nil {
		return errNotReady
	}
	paged, untranslated := map[pageLookup]int64{}, 0
	partial, err := c.sourceOffsets(ctx, partitions, func(piece []checkpoint) error {
		translated, err := c.translatePiece(ctx, partitions, piece, paged)
		if err != nil {
			return err
		}
		untranslated += len(piece) - len(translated)
		return visit(translated)
	})
	if err != nil {
		return err
	}
	c.paged = paged
	c.untranslated.Store(int64(untranslated))
	return partial
}

// translatePiece returns the checkpoints that can be translated, with their downstream offsets.
func (c *checkpointer) translatePiece(
	ctx context.Context, partitions []state.Partition, piece []checkpoint, paged map[pageLookup]int64,
) ([]checkpoint, error) {
	// The offsets belong to the copied topics only if those topics still exist after the request.
	source, err := c.source.control.Describe(ctx, topicsOf(partitions))
	if err != nil {
		return nil, err
	}
	translated := piece[:0]
	for _, one := range piece {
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
	return translated, nil
}

// sourceOffsets calls visit with pieces of the offsets that the selected groups have committed for the partitions.
// It returns the error of a group that it could not read, and that of visit.
func (c *checkpointer) sourceOffsets(
	ctx context.Context, partitions []state.Partition, visit func([]checkpoint) error,
) (partial, err error) {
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
	var piece []checkpoint
	for group, fetched := range groupinfo.Committed(ctx, admin, groups) {
		if fetched.Err != nil && !errors.Is(fetched.Err, kerr.GroupIDNotFound) {
			partial = fmt.Errorf("group %s: %w", group, fetched.Err)
		}
		for _, o := range fetched.Fetched.Sorted() {
			p := state.Partition{Topic: o.Topic, Index: o.Partition}
			_, copied := slices.BinarySearchFunc(partitions, p, state.Partition.Compare)
			if copied && o.Err == nil && o.At >= 0 {
				piece = append(piece, checkpoint{group: group, Partition: p, upstream: o.At, metadata: o.Metadata})
			}
		}
		if len(piece) >= pieceCheckpoints {
			err = visit(piece)
			if err != nil {
				return nil, err
			}
			piece = nil
		}
	}
	if len(piece) > 0 || partial == nil {
		err = visit(piece)
	}
	if partial != nil {
		partial = fmt.Errorf("cannot read the group offsets of cluster %s: %w", c.Source, partial)
	}
	return partial, err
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
	var failed error
	err := c.translate(ctx, func(piece []checkpoint) error {
		failed = cmp.Or(c.commit(ctx, piece), failed)
		return nil
	})
	return cmp.Or(failed, err)
}

// commit continues after an error, and returns the last one.
func (c *checkpointer) commit(ctx context.Context, piece []checkpoint) (partial error) {
	byGroup := map[string][]checkpoint{}
	for _, one := range piece {
		byGroup[one.group] = append(byGroup[one.group], one)
	}
	admin, groups := c.target.control.Admin, slices.Sorted(maps.Keys(byGroup))
	for group, current := range groupinfo.Committed(ctx, admin, groups) {
		var ahead kadm.Offsets
		for _, one := range byGroup[group] {
			have, ok := current.Fetched.Lookup(c.remote(one.Topic), one.Index)
			if !ok || (have.Err == nil && have.At < one.downstream) {
				ahead.Add(kadm.Offset{Topic: c.remote(one.Topic), Partition: one.Index, At: one.downstream, LeaderEpoch: -1, Metadata: one.metadata})
			}
		}
		err := current.Err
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
