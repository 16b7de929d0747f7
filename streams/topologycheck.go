package streams

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/base/sleep"
	"github.com/moldau/moldau/streams/internal/engine"
)

// ErrTopology matches the error of App.Run if the state of the application does not fit its topology.
var ErrTopology = errors.New("the state of the application does not fit its topology")

// checkTopology compares the topology with the stored one. It changes nothing in the cluster.
func (a *App) checkTopology(ctx context.Context, cl *kgo.Client) error {
	if a.cfg.SkipTopologyCheck {
		return nil
	}
	wanted := a.describeTopics()
	if len(wanted) == 0 { // the application creates no topic, but an earlier version may have had stores
		existing, err := existingTopics(ctx, cl, []string{topologyTopic(a.built.App)})
		if err != nil {
			return fmt.Errorf("cannot look for a stored topology: %w", err)
		}
		if len(existing) == 0 {
			return nil
		}
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		err := a.compareTopology(ctx, cl, wanted)
		if !kerr.IsRetriable(err) || sleep.For(ctx, leaderPause) != nil { // another instance may be creating the topics
			return err
		}
	}
}

func (a *App) compareTopology(ctx context.Context, cl *kgo.Client, wanted map[string]storedTopic) error {
	stored, err := a.readTopology(ctx, kadm.NewClient(cl))
	if err != nil {
		return fmt.Errorf("cannot read the stored topology in %s: %w", topologyTopic(a.built.App), err)
	}
	a.previous = &stored
	c := &comparison{a: a, cl: cl, stored: stored.Topics, wanted: wanted}
	if len(stored.Topics) == 0 {
		err = c.compareFirst(ctx)
	} else {
		err = cmp.Or(c.compareExisting(ctx), c.compareNew(ctx))
	}
	if err != nil {
		return fmt.Errorf("cannot compare the topology with the stored one: %w", err)
	}
	if len(c.differences) > 0 {
		return fmt.Errorf("%w: %s. To rebuild all state from the input instead, run kafka-streams-application-reset. "+
			"If the state belongs to another application, use a different application id",
			ErrTopology, strings.Join(c.differences, "; "))
	}
	return nil
}

// comparison collects the differences between two topologies that would give wrong results, each with its remedy.
type comparison struct {
	a              *App
	cl             *kgo.Client
	stored, wanted map[string]storedTopic
	differences    []string
}

func (c *comparison) differ(format string, args ...any) {
	c.differences = append(c.differences, fmt.Sprintf(format, args...))
}

// compareExisting checks the stored topics that still exist.
func (c *comparison) compareExisting(ctx context.Context) error {
	names := slices.Sorted(maps.Keys(c.stored))
	details, err := kadm.NewClient(c.cl).ListTopics(ctx, names...)
	if err != nil {
		return err
	}
	for _, name := range names {
		d, was := details[name], c.stored[name]
		_, used := c.wanted[name]
		switch {
		case errors.Is(d.Err, kerr.UnknownTopicOrPartition), d.Err == nil && !bytes.Equal(d.ID[:], was.ID):
			if !used {
				delete(c.stored, name)
			}
		case d.Err != nil:
			return fmt.Errorf("topic %s: %w", name, d.Err)
		case was.Store != "":
			c.compareStore(name, was)
		default:
			err := c.compareRepartition(ctx, name, was)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *comparison) compareRepartition(ctx context.Context, topic string, was storedTopic) error {
	now, used := c.wanted[topic]
	readable, lost := used && now.Layout == was.Layout, c.lostFields(topic, was, now)
	if readable && len(lost) == 0 {
		return nil
	}
	unread, err := c.unread(ctx, topic)
	switch {
	case !unread:
	case readable:
		c.differ("the topic %s has unprocessed records with %s", topic, describeLostFields(lost))
	default:
		c.differ("the topic %s has unprocessed records of the format %q, which this version does not read "+
			"(run the previous version until it has no lag)", topic, was.Layout)
	}
	return err
}

func (c *comparison) compareStore(topic string, was storedTopic) {
	now, used := c.wanted[topic]
	lost := c.lostFields(was.Store, was, now)
	switch {
	case !used && was.Waiting && !was.Abandoned && c.a.built.IdleMs == 0:
		c.differ("the store %s can have records that wait for a watermark, but this version has no watermarks "+
			"(keep the watermarks, or delete the topic %s with those records)", was.Store, topic)
	case !used && was.Layout == holdLayout:
		c.differ("the store %s can have input records that are not processed yet, but this version does not read them "+
			"(undo that change, or delete the topic %s with those records)", was.Store, topic)
	case !used:
	case now.Layout != was.Layout:
		c.differ("the store %s holds %q, but this version needs %q "+
			"(undo that change, or give the operator a new name and list it in Config.NewStores)",
			was.Store, was.Layout, now.Layout)
	case was.Abandoned:
		c.differ("the store %s has missed records while a version without it was running "+
			"(delete the topic %s to start with an empty store)", was.Store, topic)
	case len(lost) > 0:
		c.differ("the store %s holds %s", was.Store, describeLostFields(lost))
	}
}

// compareNew checks the stores that the stored topology does not have.
func (c *comparison) compareNew(ctx context.Context) error {
	stores := c.newStores()
	if len(stores) == 0 {
		return nil
	}
	committed, err := c.committed(ctx)
	if err != nil {
		return err
	}
	c.requireUnprocessed(stores, committed)
	return nil
}

// compareFirst checks an application without a stored topology. It is new, was reset, comes from version 0.5.0, or had
// no internal topics so far. Only the last kind has offsets that its tasks have committed, but no changelog.
func (c *comparison) compareFirst(ctx context.Context) error {
	stores := c.newStores()
	if len(stores) == 0 {
		return nil
	}
	// Another instance may be starting for the first time, so the changelogs are listed after the offsets.
	committed, err := c.committed(ctx)
	if errors.Is(err, kerr.GroupAuthorizationFailed) { // the instance reports that with its remedy when it joins
		return nil
	}
	if err != nil || len(committed) == 0 {
		return err
	}
	changelogs, err := existingTopics(ctx, c.cl, c.a.changelogTopics())
	if err != nil || len(changelogs) > 0 {
		return err
	}
	processed := kadm.OffsetResponses{}
	committed.Each(func(o kadm.OffsetResponse) {
		if engine.IsTaskMetadata(o.Metadata) {
			processed.Add(o)
		}
	})
	c.requireUnprocessed(stores, processed)
	for _, spec := range stores {
		topic := skippedInput(spec, committed)
		if topic != "" && len(c.differences) == 0 {
			c.a.cfg.Logger.Warn("the store starts empty at the offsets that were set for the group; to include "+
				"earlier records, stop the application and run kafka-streams-application-reset",
				"store", spec.Name, "topic", topic)
		}
	}
	return nil
}

// changelogTopics returns the changelogs of the application.
func (a *App) changelogTopics() (topics []string) {
	for _, sub := range a.built.Subs {
		for _, spec := range sub.Stores {
			topics = append(topics, spec.Topic)
		}
	}
	return topics
}

// newStores returns the stores that need all their input, and that the stored topology does not have.
func (c *comparison) newStores() (stores []*engine.StoreSpec) {
	for _, sub := range c.a.built.Subs {
		for _, spec := range sub.Stores {
			_, known := c.stored[spec.Topic]
			if !known && !spec.Waiting && !c.a.mayStartEmpty(spec) {
				stores = append(stores, spec)
			}
		}
	}
	return stores
}

func (c *comparison) requireUnprocessed(stores []*engine.StoreSpec, committed kadm.OffsetResponses) {
	for _, spec := range stores {
		if topic := skippedInput(spec, committed); topic != "" {
			c.differ("the store %s is new, and would miss the processed records of %s "+
				"(list %q in Config.NewStores to accept that)", spec.Name, topic, spec.Operator)
		}
	}
}

// skippedInput returns an input topic of a store that has records before the committed offsets, or "".
func skippedInput(spec *engine.StoreSpec, committed kadm.OffsetResponses) string {
	for topic := range sortedKeys(committed) {
		if spec.Reads(topic) && hasProgress(committed[topic]) {
			return topic
		}
	}
	return ""
}

func (a *App) mayStartEmpty(spec *engine.StoreSpec) bool {
	return slices.Contains(a.cfg.NewStores, spec.Name) || slices.Contains(a.cfg.NewStores, spec.Operator)
}

func hasProgress(partitions map[int32]kadm.OffsetResponse) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(partitions)), func(o kadm.OffsetResponse) bool {
		return o.At > 0
	})
}

func (c *comparison) committed(ctx context.Context) (kadm.OffsetResponses, error) {
	committed, err := kadm.NewClient(c.cl).FetchOffsets(ctx, c.a.built.App)
	if errors.Is(err, kerr.GroupIDNotFound) {
		return kadm.OffsetResponses{}, nil
	}
	return committed, cmp.Or(err, committed.Error())
}

// unread reports whether a repartition topic has records after the committed offsets.
func (c *comparison) unread(ctx context.Context, topic string) (bool, error) {
	adm := kadm.NewClient(c.cl)
	committed, err := c.committed(ctx)
	starts, startsErr := adm.ListStartOffsets(ctx, topic)
	ends, endsErr := adm.ListEndOffsets(ctx, topic)
	err = cmp.Or(err, startsErr, endsErr, starts.Error(), ends.Error())
	if err != nil {
		return false, err
	}
	for p := range sortedKeys(ends[topic]) {
		from, end := max(committed[topic][p].At, starts[topic][p].Offset), ends[topic][p].Offset
		found, err := c.a.hasRecord(ctx, topic, p, from, end)
		if found || err != nil {
			return found, err
		}
	}
	return false, nil
}

// hasRecord reports whether a range of offsets has more than transaction markers and aborted records.
func (a *App) hasRecord(ctx context.Context, topic string, partition int32, from, end int64) (bool, error) {
	if from >= end {
		return false, nil
	}
	start := map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().At(from)}}
	cl, err := a.newClient(
		kgo.ConsumePartitions(start), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	if err != nil {
		return false, err
	}
	defer cl.Close()
	for from < end {
		fetches := cl.PollFetches(ctx)
		if fetches.Err() != nil {
			return false, fetches.Err()
		}
		for _, r := range fetches.Records() {
			if !r.Attrs.IsControl() {
				return true, nil
			}
			from = r.Offset + 1
		}
	}
	return false, nil
}
