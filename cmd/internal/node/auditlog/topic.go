package auditlog

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/cmd/internal/node/services"
	"github.com/moldau/moldau/internal/base/sleep"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/client/kafkaclient/replication"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/secure/client"
	"github.com/moldau/moldau/internal/security/tlshost"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/secure"
)

const (
	// pollInterval is how often the file is checked for new lines.
	pollInterval = time.Second
	// retryDelay is the delay after a failure.
	retryDelay = 5 * time.Second
	// batchLinesMax is the maximum number of lines that are produced together.
	batchLinesMax = 1000
	// lookbackMin is the number of records before the end of the topic in which the node's last
	// line is searched first.
	lookbackMin = 1000
)

// CopyToTopic copies the audit file of a node to its audit topic until ctx is done.
func CopyToTopic(ctx context.Context, cfg *config.Broker, login *services.Login, logger *slog.Logger) {
	c := copier{file: cfg.AuditFile, topic: cfg.AuditTopic, key: []byte(strconv.Itoa(int(cfg.NodeID))), logger: logger}
	c.run(ctx, login)
}

// copier copies the audit file of a node to a topic. The file is the source of truth. After a
// failure or a restart, copying resumes after the last line that the topic contains.
type copier struct {
	file, topic string
	key         []byte // the node ID; each node has its own chain
	logger      *slog.Logger
}

// run copies lines until ctx is done.
func (c *copier) run(ctx context.Context, node *services.Login) {
	logged := ""
	for ctx.Err() == nil {
		err := c.follow(ctx, node)
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, errRenamed) {
			continue
		}
		if text := err.Error(); text != logged {
			logged = text
			c.logger.Warn("cannot copy the audit log to its topic; the file is complete and the copy will be retried", "topic", c.topic, "error", err)
		}
		_ = sleep.For(ctx, retryDelay)
	}
}

// follow produces the lines that are missing from the topic, and then each new line. It returns
// only on error.
func (c *copier) follow(ctx context.Context, node *services.Login) error {
	to, err := c.connect(ctx, node)
	if err != nil {
		return err
	}
	defer to.Close()
	defer replication.Start(ctx, replication.Config{
		Client: to, Clock: sysclock.New(), Logger: c.logger, Topics: []string{c.topic}, Factor: int(node.Config.DefaultReplicationFactor),
	})()
	last, err := c.lastHash(ctx, to)
	if err != nil {
		return err
	}
	file, err := openAfter(c.file, last)
	if err != nil {
		return err
	}
	defer file.Close()
	in, renamed := bufio.NewReader(file), false
	for {
		var lines []*kgo.Record
		for len(lines) < batchLinesMax {
			b, err := in.ReadBytes('\n')
			if errors.Is(err, io.EOF) { // the writer appends whole lines, but a read may see a partial one
				at, err := file.Seek(-int64(len(b)), io.SeekCurrent)
				if err != nil {
					return err
				}
				if now, err := file.Stat(); err != nil || now.Size() < at {
					return errors.Join(errors.New("the file was truncated"), err)
				}
				in.Reset(file)
				break
			}
			if err != nil {
				return err
			}
			lines = append(lines, &kgo.Record{Key: c.key, Value: b[:len(b)-1]})
		}
		if len(lines) == 0 {
			if renamed { // one poll interval ago, so the file receives no more lines
				return errRenamed
			}
			if renamed, err = isRenamed(file, c.file); err != nil {
				return err
			}
			if err := sleep.For(ctx, pollInterval); err != nil {
				return err
			}
			continue
		}
		if err := to.ProduceSync(ctx, lines...).FirstErr(); err != nil {
			return err
		}
	}
}

// seekAfter positions a file at the line after the one with the given hash. That hash may belong to
// a line that was removed by truncation. An empty hash selects the start of the file.
func seekAfter(file io.ReadSeeker, last string) error {
	in, next := bufio.NewReader(file), int64(0)
	for last != "" {
		b, err := in.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			if next == 0 { // nothing has been written since the truncation
				break
			}
			return errors.New("the file does not contain the last line in the topic, so it is not the file that was copied before")
		}
		if err != nil {
			return err
		}
		before, own := audit.Hashes(b)
		if before == last {
			break
		}
		if next += int64(len(b)); own == last {
			break
		}
	}
	_, err := file.Seek(next, io.SeekStart)
	return err
}

// connect authenticates as a dedicated user, and creates the topic if it does not exist.
func (c *copier) connect(ctx context.Context, node *services.Login) (*kgo.Client, error) {
	broker, given, err := node.Prepare(&service.Definition{Name: "audit", Rights: func(*service.Settings) []acl.Rule {
		return []acl.Rule{service.Right(acl.All, acl.Topic, c.topic)}
	}}, "")
	if err != nil {
		return nil, err
	}
	opts, err := clientOptions(given)
	if err != nil {
		return nil, err
	}
	to, err := kgo.NewClient(append(opts, kgo.SeedBrokers(broker), kgo.ClientID("moldau-audit"), kgo.DefaultProduceTopic(c.topic),
		kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)), kgo.RetryTimeout(admin.DialTimeout+retryDelay), kgo.RecordDeliveryTimeout(time.Minute))...)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	configs := map[string]string{"retention.ms": "-1"} // audits are reviewed long after the events
	if c.topic == audit.DefaultTopic {
		configs["retention.ms"] = strconv.FormatInt(audit.DefaultTopicRetention.Milliseconds(), 10)
	}
	err = topicadmin.Ensure(ctx, to, topicadmin.Spec{Name: c.topic, Partitions: 1, Replicas: -1, Configs: configs})
	if err != nil {
		to.Close()
		return nil, fmt.Errorf("create topic %s: %w", c.topic, err)
	}
	return to, nil
}

// clientOptions converts Kafka client properties to franz-go options.
func clientOptions(given []properties.Property) (opts []kgo.Opt, err error) {
	set := map[string]string{}
	for _, p := range given {
		set[p.Name] = p.Value
	}
	as, err := client.New(secure.Source{Get: func(name string) (string, bool) { text, ok := set[name]; return text, ok }, Read: os.ReadFile})
	if err != nil {
		return nil, err
	}
	if as.TLS != nil {
		opts = append(opts, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			host, _, _ := net.SplitHostPort(address)
			dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: admin.DialTimeout}, Config: tlshost.For(as.TLS, host)}
			return dialer.DialContext(ctx, network, address)
		}))
	}
	if as.Login != nil {
		opts = append(opts, kgo.SASL(as.Login))
	}
	return opts, nil
}

// lastHash returns the hash of this node's last line in the topic, or "". It searches backward in
// growing steps, because the topic may hold many lines from other nodes.
func (c *copier) lastHash(ctx context.Context, to *kgo.Client) (hash string, err error) {
	for back := int64(lookbackMin); hash == ""; back *= 10 {
		whole, err := ReadTopic(ctx, to, c.topic, back, func(r *kgo.Record) {
			if string(r.Key) == string(c.key) {
				hash = audit.HashOf(r.Value)
			}
		})
		if err != nil {
			return "", err
		}
		if whole {
			break
		}
	}
	return hash, nil
}

// ReadTopic calls each for the last back records of every partition of a topic. It reports whether
// these were all of the records.
func ReadTopic(ctx context.Context, by *kgo.Client, topic string, back int64, each func(*kgo.Record)) (whole bool, err error) {
	admin := kadm.NewClient(by)
	starts, err := admin.ListStartOffsets(ctx, topic)
	if err == nil {
		err = starts.Error()
	}
	if err != nil {
		return false, fmt.Errorf("topic %s: %w", topic, err)
	}
	ends, err := admin.ListCommittedOffsets(ctx, topic)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return false, fmt.Errorf("topic %s: %w", topic, err)
	}
	whole = true
	from, left := map[int32]kgo.Offset{}, map[int32]int64{}
	ends.Each(func(end kadm.ListedOffset) {
		start, _ := starts.Lookup(topic, end.Partition)
		at := max(start.Offset, end.Offset-back)
		whole = whole && at == start.Offset
		if at < end.Offset {
			from[end.Partition], left[end.Partition] = kgo.NewOffset().At(at), end.Offset
		}
	})
	by.AddConsumePartitions(map[string]map[int32]kgo.Offset{topic: from})
	defer by.PurgeTopicsFromConsuming(topic)
	for len(left) > 0 {
		fetches := by.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return false, fmt.Errorf("topic %s: %w", topic, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Offset < left[r.Partition] {
				each(r)
			}
			if r.Offset+1 >= left[r.Partition] {
				delete(left, r.Partition)
			}
		})
	}
	return whole, nil
}
