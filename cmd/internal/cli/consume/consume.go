package consume

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/cmd/internal/cli/schema"
	"github.com/moldau/moldau/cmd/internal/node/headroom"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/kafkaclient/recordpool"
	"github.com/moldau/moldau/internal/client/kafkaclient/topicchange"
)

// pollWait is the maximum duration of a poll. After an empty poll, the consumer checks whether it
// should exit.
const pollWait = 500 * time.Millisecond

// heapHeadroom is how much the consumer allocates between two garbage collections. Each fetch is garbage.
const heapHeadroom = 32 << 20

// options holds the flags and arguments of the consume command.
type options struct {
	topics     []string
	regex      bool // the arguments are patterns
	offset     string
	until      string
	stop       startPoint // the parsed value of until, if that is set
	filter     string
	count      int64
	partitions []int32
	group      string
	protocol   string
	output     string
	exitAtEnd  bool
	committed  bool
	warnsOpen  bool // committed is true only by default, so the user may not expect to miss records
	schema     bool
	registry   string
	share      shareOptions
	protobuf   protobufOptions
}

// Command returns the consume command.
func Command(a *clikit.App) *cobra.Command {
	var c options
	cmd := &cobra.Command{
		Use: "consume TOPIC...", Short: "Consume records and print them", Args: cobra.MinimumNArgs(1),
		Long: "Consume records from topics and print them. By default, each value is printed on its\nown line. Use --output to select other fields, or --format json to print each record\nas a JSON object.\n\n" + formatHelp,
		Example: `  moldau consume orders --exit-at-end
  moldau consume orders --group billing
  moldau consume jobs --share --group workers
  moldau consume orders --offset -10 --output '%p/%o %k=%v\n'
  moldau consume orders --offset @-1h --schema --format json
  moldau consume orders --offset @-2h --until @-1h --filter 'value.total = 500'
  moldau consume --regex '^orders' --exit-at-end`,
	}
	cmd.Flags().StringVarP(&c.offset, "offset", "o", "start", "start position: start, end, an offset, -N (the last N records of each partition) or @TIME; START:END also sets --until; a group's committed offsets take precedence")
	cmd.Flags().StringVar(&c.until, "until", "", "exit before this offset or @TIME in each partition, or at the current end if that comes first")
	cmd.Flags().BoolVarP(&c.regex, "regex", "r", false, "treat the arguments as regular expressions, and read the existing topics whose names contain a match")
	cmd.Flags().StringVar(&c.filter, "filter", "", "print only the records that contain this text, or that match an expression such as 'key = a and value.total > 500'")
	cmd.Flags().Int64VarP(&c.count, "num", "n", 0, "exit after this many records; 0 means no limit")
	cmd.Flags().Int32SliceVarP(&c.partitions, "partition", "p", nil, "consume only these partitions")
	cmd.Flags().StringVarP(&c.group, "group", "g", "", "join this consumer group and commit offsets")
	cmd.Flags().StringVar(&c.protocol, "group-protocol", "classic", "rebalance protocol of the group: classic, or consumer (KIP-848)")
	cmd.Flags().StringVarP(&c.output, "output", "f", "", `format string for each record, such as '%k %v\n'`)
	cmd.Flags().BoolVarP(&c.exitAtEnd, "exit-at-end", "e", false, "exit after reaching the current end of each partition")
	cmd.Flags().BoolVar(&c.committed, "read-committed", true,
		"skip aborted transactions and wait for open ones; =false prints all records (isolation.level)")
	cmd.Flags().BoolVar(&c.schema, "schema", a.Getenv("MOLDAU_REGISTRY") != "", "decode keys and values that start with a schema ID and print them as JSON; implied by --registry or MOLDAU_REGISTRY")
	schema.RegistryFlag(a, cmd, &c.registry)
	c.share.register(cmd)
	c.protobuf.register(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c.topics = args
		c.warnsOpen = !cmd.Flags().Changed("read-committed")
		if c.count < 0 {
			return clikit.Usagef("invalid value \"%d\" for --num: must be at least 0", c.count)
		}
		if a.JSON() && cmd.Flags().Changed("output") {
			return clikit.Usagef("--output cannot be used with --format json, which prints whole records")
		}
		out, err := newOutput(a, c.output, c.filter)
		if err != nil {
			return clikit.Usagef("%w", err)
		}
		decodeProtobuf, err := c.protobuf.decoder()
		if err != nil {
			return err
		}
		if decodeProtobuf != nil {
			out.decoders = append(out.decoders, decodeProtobuf)
		}
		ctx, stop := clikit.Interruptible()
		defer stop()
		if c.schema || cmd.Flags().Changed("registry") {
			decode, err := schema.NewDecoder(a, c.registry, ctx.Done())
			if err != nil {
				return err
			}
			out.decoders, out.hintsSchema = append(out.decoders, decode), false
		}
		from, err := c.parseRange(time.Now())
		if err != nil {
			return clikit.Usagef("%w", err)
		}
		if err := c.checkShare(cmd); err != nil {
			return err
		}
		if c.group != "" && len(c.partitions) > 0 {
			return clikit.Usagef("--partition cannot be used with --group, because the group assigns the partitions")
		}
		switch c.protocol = strings.ToLower(strings.TrimSpace(c.protocol)); {
		case c.protocol != "classic" && c.protocol != "consumer":
			return clikit.Usagef("invalid value %q for --group-protocol: must be classic or consumer", c.protocol)
		case c.protocol == "consumer" && c.group == "":
			return clikit.Usagef("--group-protocol requires --group")
		}
		return hintGroupType(consume(ctx, a, &c, from, out.print))
	}
	return cmd
}

// hintGroupType explains the errors that a coordinator returns if the group has another type. A
// missing group is not a cause, because the first member creates the group.
func hintGroupType(err error) error {
	const advice = "the ID may belong to a group of another type, which 'moldau group list' shows"
	return clikit.Hint(clikit.Hint(err, kerr.GroupIDNotFound, advice), kerr.InconsistentGroupProtocol, advice)
}

func consume(ctx context.Context, a *clikit.App, c *options, from startPoint, print printer) error {
	// The reader of the output may exit early, as head -1 does. The consumer must then leave its
	// group instead of being killed by the next write.
	signal.Ignore(syscall.SIGPIPE)
	if a.Getenv("GOGC") == "" {
		headroom.Keep(heapHeadroom)
	}
	lookup, err := a.Dial(ctx)
	if err != nil {
		return err
	}
	defer lookup.Close()
	if c.regex {
		c.topics, err = matchTopics(ctx, a, lookup, c.topics)
		if err != nil {
			return err
		}
	}
	a.Needs(acl.Read, acl.Topic, c.topics...)
	if c.group != "" {
		a.Needs(acl.Read, acl.Group, c.group)
	}
	r := &consumer{app: a, options: c, admin: kadm.NewClient(lookup), print: print, position: map[string]map[int32]int64{}}
	r.lookup = lookup
	if err := r.prepare(ctx, from); err != nil {
		return err
	}
	if c.share.enabled {
		return (&queueConsumer{consumer: r}).consume(ctx, from)
	}
	err = r.open(r.opts(from.option()))
	if err != nil {
		return err
	}
	defer r.leave()
	if r.group == "" && len(r.partitions) == 0 && !r.exitAtEnd {
		for topic, list := range r.assigned {
			go topicchange.Follow(ctx, sysclock.New(), r.client, topic, int32(len(list)))
		}
	}
	return r.run(ctx)
}

// open creates the client that consumes. It does not check the connection, because lookup has reached
// the cluster, and a consumer waits for a broker that fails after that.
func (r *consumer) open(opts []kgo.Opt) (err error) {
	seeds, _ := r.lookup.OptValue(kgo.SeedBrokers).([]string)
	r.client, err = r.app.Connector().Open(seeds, opts...)
	return err
}

// leave leaves the group and closes the client. It waits at most --timeout for the coordinator.
// After that the process exits, and the member's session expires.
func (r *consumer) leave() {
	ctx, left := context.WithTimeout(context.Background(), r.app.Timeout)
	go func() {
		r.client.CloseAllowingRebalance()
		left()
	}()
	<-ctx.Done()
}

// consumer is the state of a running consume command.
type consumer struct {
	*options
	app      *clikit.App
	lookup   *kgo.Client
	admin    *kadm.Client // uses lookup
	client   *kgo.Client
	print    printer
	assigned map[string][]int32         // the partitions to read; for a group, those of all members
	ends     kadm.ListedOffsets         // the end offsets when the command started
	position map[string]map[int32]int64 // the offset after the last record seen
	printed  int64
	reported bool          // a stalled broker has been reported
	buffered []*kgo.Record // printed to the buffer or skipped, but not yet marked for commit

	reportedClose bool // a broker that closes new connections has been reported
}

// prepare looks up the partitions and their end offsets. It fails if a topic or a partition does
// not exist.
func (r *consumer) prepare(ctx context.Context, from startPoint) error {
	ctx, cancel := context.WithTimeout(ctx, r.app.Timeout)
	defer cancel()
	topics, err := r.admin.ListTopics(ctx, r.topics...)
	if err != nil {
		return admin.RequestError(err, "")
	}
	r.assigned = map[string][]int32{}
	for _, t := range topics.Sorted() {
		if t.Err != nil {
			return fmt.Errorf("topic %s: %w", t.Topic, admin.RequestError(t.Err, ""))
		}
		r.assigned[t.Topic] = t.Partitions.Numbers()
		for _, p := range r.partitions {
			if _, ok := t.Partitions[p]; !ok {
				return fmt.Errorf("topic %s has no partition %d", t.Topic, p)
			}
		}
		if len(r.partitions) > 0 {
			r.assigned[t.Topic] = r.partitions
		}
		r.position[t.Topic] = map[int32]int64{}
	}
	if from.kind == fromOffset && !r.share.enabled {
		r.warnOutOfRange(ctx, from.value)
	}
	if !r.exitAtEnd {
		return nil
	}
	var written kadm.ListedOffsets
	if r.warnsOpen && !r.share.enabled { // before the ends, so that only an open transaction makes them lower
		written, _ = r.admin.ListEndOffsets(ctx, r.topics...) // only for the warning
	}
	listEnds := r.admin.ListEndOffsets
	if r.committed { // an open transaction may hold back later records indefinitely
		listEnds = r.admin.ListCommittedOffsets
	}
	if r.ends, err = r.requireOffsets(listEnds(ctx, r.topics...)); err != nil || r.share.enabled {
		return err
	}
	if err := r.initPositions(ctx, from); err != nil {
		return err
	}
	err = r.applyUntil(ctx, r.ends, written)
	if err != nil {
		return err
	}
	r.warnOpenTransactions(written)
	return nil
}

// requireOffsets fails if an offset is missing for a partition to be read, because an unknown end
// offset would count as reached. It ignores errors for other partitions.
func (r *consumer) requireOffsets(listed kadm.ListedOffsets, err error) (kadm.ListedOffsets, error) {
	var some *kadm.ShardErrors
	if err != nil && !errors.As(err, &some) {
		return nil, admin.RequestError(err, "")
	}
	var failed admin.PartialError
	for _, topic := range clikit.SortedKeys(r.assigned) {
		for _, p := range r.assigned[topic] {
			o, ok := listed.Lookup(topic, p)
			if !ok {
				o.Err = cmp.Or(err, error(kerr.LeaderNotAvailable))
			}
			if o.Err != nil {
				failed.Add(fmt.Sprintf("offsets of %s-%d", topic, p), o.Err, "")
			}
		}
	}
	return listed, failed.Err()
}

// initPositions computes the first offset to read in each partition.
func (r *consumer) initPositions(ctx context.Context, from startPoint) error {
	starts, err := r.requireOffsets(r.admin.ListStartOffsets(ctx, r.topics...))
	if err == nil && from.kind == fromTime {
		starts, err = r.requireOffsets(r.admin.ListOffsetsAfterMilli(ctx, from.value, r.topics...))
	}
	if err != nil {
		return err
	}
	starts.Each(func(o kadm.ListedOffset) {
		first := o.Offset
		switch from.kind {
		case fromEnd:
			first = r.end(o.Topic, o.Partition)
		case fromOffset:
			first = max(first, from.value)
		case fromLast:
			first = max(first, r.end(o.Topic, o.Partition)-from.value)
		}
		r.position[o.Topic][o.Partition] = first
	})
	if r.group != "" {
		return r.applyCommitted(ctx, true)
	}
	return nil
}

// applyCommitted advances the positions to the group's committed offsets. If initial is true, a
// committed offset applies even if it is before the requested start position.
func (r *consumer) applyCommitted(ctx context.Context, initial bool) error {
	var committed kadm.OffsetResponses
	err := admin.Retry(ctx, func() (err error) {
		committed, err = r.admin.FetchOffsets(ctx, r.group)
		return err
	})
	if err != nil {
		return fmt.Errorf("offsets of group %s: %w", r.group, admin.RequestError(err, ""))
	}
	committed.Each(func(o kadm.OffsetResponse) {
		if o.Err == nil && o.At >= 0 && r.position[o.Topic] != nil {
			if initial {
				r.position[o.Topic][o.Partition] = o.At
			} else {
				r.advance(o.Topic, o.Partition, o.At)
			}
		}
	})
	return nil
}

func (r *consumer) advance(topic string, partition int32, next int64) {
	if r.position[topic] != nil {
		r.position[topic][partition] = max(next, r.position[topic][partition])
	}
}

func (r *consumer) opts(from kgo.Offset) []kgo.Opt {
	opts := []kgo.Opt{kgo.ConsumeResetOffset(from), kgo.KeepControlRecords(), kgo.FetchMaxWait(pollWait)}
	if r.committed {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	opts = append(opts, admin.Bounded(), topicchange.Option(), recordpool.Option())
	if r.protocol == "consumer" {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	if r.group != "" {
		return append(opts, kgo.ConsumerGroup(r.group), kgo.ConsumeTopics(r.topics...), kgo.AutoCommitMarks())
	}
	partitions := map[string]map[int32]kgo.Offset{}
	for topic, list := range r.assigned {
		partitions[topic] = map[int32]kgo.Offset{}
		for _, p := range list {
			partitions[topic][p] = from
		}
	}
	return append(opts, kgo.ConsumePartitions(partitions))
}

// run prints records until it reaches the count or the end, or is interrupted. It then commits the
// printed records.
func (r *consumer) run(ctx context.Context) error {
	out := bufio.NewWriterSize(r.app.Out, 64<<10)
	err := r.poll(ctx, out)
	if flushErr := r.flush(out); err == nil {
		err = flushErr
	}
	if errors.Is(err, syscall.EPIPE) {
		err = nil
	}
	if r.group != "" {
		commit, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.app.Timeout)
		defer cancel()
		if commitErr := r.client.CommitMarkedOffsets(commit); err == nil && commitErr != nil {
			err = fmt.Errorf("commit offsets of group %s: %w", r.group, admin.RequestError(commitErr, ""))
		}
	}
	return err
}

// flush writes the buffered output, and only then marks the records for commit.
func (r *consumer) flush(out *bufio.Writer) error {
	err := out.Flush()
	if err == nil && len(r.buffered) > 0 {
		r.client.MarkCommitRecords(r.buffered...)
	}
	clear(r.buffered)
	r.buffered = r.buffered[:0]
	return err
}

func (r *consumer) poll(ctx context.Context, out *bufio.Writer) error {
	for ctx.Err() == nil {
		if r.exitAtEnd && r.reached() {
			return nil
		}
		wait, cancel := context.WithTimeout(ctx, pollWait)
		fetches := r.client.PollFetches(wait)
		cancel()
		for _, e := range fetches.Errors() {
			err := r.pollError(e)
			if err != nil {
				return err
			}
		}
		var err error
		fetches.EachPartition(func(p kgo.FetchTopicPartition) {
			if err == nil {
				err = r.handle(out, p)
			}
		})
		if err != nil || r.printedAll() {
			return err
		}
		if err := r.flush(out); err != nil {
			return err
		}
		recordpool.Recycle(fetches)
		if fetches.NumRecords() == 0 {
			r.reportStalled()
		}
		if fetches.NumRecords() == 0 && r.app.OutputClosed() {
			return nil
		}
		if fetches.NumRecords() == 0 && r.exitAtEnd {
			if err := r.skipUnreachable(ctx); err != nil && ctx.Err() == nil {
				return err
			}
		}
	}
	return nil
}

// reportStalled explains once why no records arrive. The client library retries silently.
func (r *consumer) reportStalled() {
	if r.reported {
		return
	}
	for _, why := range r.app.Connector().Stalled(r.app.Timeout) {
		r.reported = true
		fmt.Fprintf(r.app.Err, "moldau: %s; waiting\n", why)
	}
}

// skipUnreachable advances the positions past records that this member will never receive, because
// they were deleted, aborted, or consumed by other members.
func (r *consumer) skipUnreachable(ctx context.Context) error {
	starts, _ := r.admin.ListStartOffsets(ctx, r.topics...) // missing offsets are requested again after the next poll
	starts.Each(func(o kadm.ListedOffset) {
		if o.Err == nil {
			r.advance(o.Topic, o.Partition, o.Offset)
		}
	})
	if r.committed {
		r.skipAborted(ctx)
	}
	if r.group == "" {
		return nil
	}
	return r.applyCommitted(ctx, false)
}

func (r *consumer) where(e kgo.FetchError) string {
	if e.Topic == "" {
		return "from group " + r.group
	}
	return fmt.Sprintf("%s-%d", e.Topic, e.Partition)
}

// handle prints the records of a partition, up to the limit of --num.
func (r *consumer) handle(out io.Writer, p kgo.FetchTopicPartition) error {
	end := r.end(p.Topic, p.Partition)
	for _, record := range p.Records {
		if r.printedAll() || (r.exitAtEnd && record.Offset >= end) {
			break
		}
		if !record.Attrs.IsControl() {
			switch err := r.print(out, record); {
			case err == nil:
				r.printed++
			case !errors.Is(err, errFiltered):
				return err
			}
		}
		if r.group != "" {
			r.buffered = append(r.buffered, record)
		}
	}
	if len(p.Records) > 0 {
		r.advance(p.Topic, p.Partition, p.Records[len(p.Records)-1].Offset+1)
	}
	return nil
}

func (r *consumer) printedAll() bool { return r.count > 0 && r.printed == r.count }

func (r *consumer) end(topic string, partition int32) int64 {
	o, _ := r.ends.Lookup(topic, partition)
	return o.Offset
}

// reached reports whether every partition has been read to its initial end offset.
func (r *consumer) reached() bool {
	for topic, list := range r.assigned {
		for _, p := range list {
			if r.position[topic][p] < r.end(topic, p) {
				return false
			}
		}
	}
	return true
}
