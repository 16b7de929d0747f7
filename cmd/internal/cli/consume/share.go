package consume

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
	"github.com/moldau/moldau/internal/client/kafkaclient/topicchange"
)

const (
	// defaultShareGroup is the share group that is used without --group.
	defaultShareGroup = "moldau-consume"
	// shareRecordsMax is the maximum number of records that the consumer acquires with one request.
	shareRecordsMax = 500
	// shareFetchWait is the longest time for which a broker holds a request. Acknowledgements and the
	// end of the session wait for it.
	shareFetchWait = 200 * time.Millisecond
)

// shareOptions holds the flags that apply to share groups.
type shareOptions struct {
	enabled bool
	ack     string
	status  kgo.AckStatus
	// offsetGiven is true if the user has set --offset.
	offsetGiven bool
}

func (o *shareOptions) register(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&o.enabled, "share", false, "read the topics as a queue, in the share group that --group names (default "+defaultShareGroup+")")
	cmd.Flags().StringVar(&o.ack, "ack", "accept", "with --share, how to acknowledge each printed record: accept, release or reject")
}

// checkShare validates the flags for share groups and applies their defaults.
func (c *options) checkShare(cmd *cobra.Command) error {
	o := &c.share
	o.status = map[string]kgo.AckStatus{"accept": kgo.AckAccept, "release": kgo.AckRelease, "reject": kgo.AckReject}[o.ack]
	o.offsetGiven = cmd.Flags().Changed("offset")
	switch {
	case !o.enabled && cmd.Flags().Changed("ack"):
		return clikit.Usagef("--ack requires --share")
	case !o.enabled:
		return nil
	case o.status == 0:
		return clikit.Usagef("invalid value %q for --ack: must be accept, release or reject", o.ack)
	case cmd.Flags().Changed("read-committed"):
		return clikit.Usagef("--read-committed cannot be used with --share: set share.isolation.level on the group")
	case cmd.Flags().Changed("group-protocol"):
		return clikit.Usagef("--group-protocol cannot be used with --share")
	case c.filter != "" || c.until != "":
		return clikit.Usagef("--filter and --until cannot be used with --share, because the skipped records would count as delivered")
	case len(c.partitions) > 0:
		return clikit.Usagef("--partition cannot be used with --share, because the group assigns the partitions")
	}
	c.group = cmp.Or(c.group, defaultShareGroup)
	return nil
}

// queueConsumer is a consume command that reads as a member of a share group.
type queueConsumer struct {
	*consumer
	contents *fetchlimit.Deferred
}

func (q *queueConsumer) consume(ctx context.Context, from startPoint) (err error) {
	if err := q.setStart(ctx, from); err != nil {
		return fmt.Errorf("share group %s: %w", q.group, admin.RequestError(err, ""))
	}
	var warn sync.Once
	q.contents = fetchlimit.NewDeferred(budget.New())
	opts := []kgo.Opt{
		kgo.ShareGroup(q.group), kgo.ConsumeTopics(q.topics...), kgo.FetchMaxWait(shareFetchWait),
		kgo.WithDecompressor(q.contents),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if !results.Ok() {
				warn.Do(func() {
					fmt.Fprintf(q.app.Err, "moldau: an acknowledgement failed, so records may be delivered again: %v\n", results.Error())
				})
			}
		}),
	}
	if q.count > 0 { // a record that is acquired but not printed uses up one of its deliveries
		opts = append(opts, kgo.ShareMaxRecords(int32(min(q.count, shareRecordsMax))), kgo.ShareMaxRecordsStrict())
	}
	err = q.open(opts)
	if err != nil {
		return err
	}
	defer q.leave()
	if err = q.poll(ctx); errors.Is(err, syscall.EPIPE) {
		err = nil
	}
	flush, cancel := context.WithTimeout(context.WithoutCancel(ctx), q.app.Timeout)
	defer cancel()
	if flushErr := q.client.FlushAcks(flush); err == nil && flushErr != nil {
		err = fmt.Errorf("acknowledge records of group %s: %w", q.group, admin.RequestError(flushErr, ""))
	}
	return err
}

// poll prints records until it reaches the count or the end, or is interrupted.
func (q *queueConsumer) poll(ctx context.Context) error {
	out := bufio.NewWriterSize(q.app.Out, 64<<10)
	for ctx.Err() == nil && (q.count == 0 || q.printed < q.count) {
		wait, cancel := context.WithTimeout(ctx, pollWait)
		fetches := q.client.PollRecords(wait, int(max(q.count-q.printed, 0)))
		cancel()
		if err := q.deliver(out, fetches.Records()); err != nil {
			return err
		}
		for _, e := range fetches.Errors() {
			err := q.pollError(e)
			if err != nil && (!kerr.IsRetriable(e.Err) || topicchange.IsDeleted(e.Err)) {
				return err
			}
		}
		if fetches.NumRecords() > 0 {
			continue
		}
		if q.reportStalled(); q.app.OutputClosed() || q.exitAtEnd && q.drained(ctx) {
			return nil
		}
	}
	return nil
}

// deliver prints records and acknowledges those that have reached the output. It releases the others.
func (q *queueConsumer) deliver(out *bufio.Writer, records []*kgo.Record) (err error) {
	printed := 0
	for ; printed < len(records); printed++ {
		var r *kgo.Record
		r, err = q.contents.Load(records[printed])
		if err == nil {
			err = q.print(out, r)
		}
		if err != nil {
			break
		}
	}
	if flushErr := out.Flush(); flushErr != nil {
		printed, err = 0, flushErr
	}
	q.printed += int64(printed)
	for i, r := range records {
		if i < printed {
			r.Ack(q.share.status)
		} else {
			r.Ack(kgo.AckRelease)
		}
	}
	return err
}

// starts returns the group's start offsets of the topics to read. A partition without one is
// missing from the result.
func (q *queueConsumer) starts(ctx context.Context) (kadm.Offsets, error) {
	group := kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: q.group}
	for _, topic := range clikit.SortedKeys(q.assigned) {
		group.Topics = append(group.Topics, kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: topic, Partitions: q.assigned[topic]})
	}
	resp, err := (&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{group}}).RequestWith(ctx, q.lookup)
	if err != nil {
		return nil, err
	}
	var starts kadm.Offsets
	for _, g := range resp.Groups {
		err = cmp.Or(err, kerr.ErrorForCode(g.ErrorCode))
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				if err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode)); p.StartOffset >= 0 {
					starts.AddOffset(t.Topic, p.Partition, p.StartOffset, -1)
				}
			}
		}
	}
	return starts, err
}

// drained reports whether the group has completed all records that existed when the command started.
func (q *queueConsumer) drained(ctx context.Context) bool {
	starts, _ := q.starts(ctx) // missing offsets are requested again after the next poll
	starts.Each(func(o kadm.Offset) { q.advance(o.Topic, o.Partition, o.At) })
	return q.reached()
}

// setStart applies --offset to the topics that the group has never read. Without that flag, the
// group's share.auto.offset.reset takes precedence if it is set. Only a group without members
// accepts new start offsets.
func (q *queueConsumer) setStart(ctx context.Context, from startPoint) error {
	ctx, cancel := context.WithTimeout(ctx, q.app.Timeout)
	defer cancel()
	var known kadm.Offsets
	if err := admin.Retry(ctx, func() (err error) { known, err = q.starts(ctx); return err }); err != nil {
		return err
	}
	if len(known) == len(q.assigned) || !q.share.offsetGiven && q.hasResetPolicy(ctx) {
		return nil
	}
	wanted, err := q.firstOffsets(ctx, from)
	if err != nil {
		return err
	}
	for topic := range known {
		delete(wanted, topic)
	}
	err = admin.Retry(ctx, func() error {
		altered, err := q.admin.AlterShareGroupOffsets(ctx, q.group, wanted)
		return cmp.Or(err, altered.Error())
	})
	if !errors.Is(err, kerr.NonEmptyGroup) {
		return err
	}
	if q.share.offsetGiven {
		fmt.Fprintf(q.app.Err, "moldau: --offset does not apply, because group %s has members\n", q.group)
	}
	return nil
}

// firstOffsets returns the offsets that a start position selects.
func (q *queueConsumer) firstOffsets(ctx context.Context, from startPoint) (offsets kadm.Offsets, err error) {
	if q.ends == nil {
		if q.ends, err = q.requireOffsets(q.admin.ListEndOffsets(ctx, q.topics...)); err != nil {
			return nil, err
		}
	}
	first := consumer{options: &options{topics: q.topics}, admin: q.admin, assigned: q.assigned, ends: q.ends, position: map[string]map[int32]int64{}}
	for topic := range q.assigned {
		first.position[topic] = map[int32]int64{}
	}
	err = first.initPositions(ctx, from)
	for topic, partitions := range first.position {
		for p, offset := range partitions {
			offsets.AddOffset(topic, p, offset, -1)
		}
	}
	return offsets, err
}

// hasResetPolicy reports whether share.auto.offset.reset is set on the group, as far as the user
// may see the group's configuration.
func (q *queueConsumer) hasResetPolicy(ctx context.Context) bool {
	resp, err := (&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: q.group, ConfigNames: []string{"share.auto.offset.reset"},
	}}}).RequestWith(ctx, q.lookup)
	return err == nil && len(resp.Resources) == 1 && len(resp.Resources[0].Configs) == 1 && resp.Resources[0].Configs[0].Source == kmsg.ConfigSourceGroupConfig
}
