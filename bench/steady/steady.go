// Package steady counts spurious failovers: changes of the active controller or of partition
// leaders in a loaded cluster without injected failures. Each one means that a slow node was
// mistaken for a failed node.
package steady

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/bench/load"
	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	topicName  = "steady"
	partitions = 6
	// Short retention keeps the load from filling the disk.
	segmentBytes, retentionBytes = "16777216", "67108864"
	// warmAcks is the number of acknowledged records before counting starts.
	warmAcks = 10_000
	// pollEvery is the interval between leadership checks. A topic setting is altered before each
	// check, so that the controllers have something to sync.
	pollEvery = 100 * time.Millisecond
	// requestTimeout limits each request. waitTimeout limits the final leadership check.
	requestTimeout = 10 * time.Second
	waitTimeout    = time.Minute
)

// Flags returns the `moldau start` flags that make retention delete segments promptly.
func Flags() []string { return []string{"--set", "log.retention.check.interval.ms=1000"} }

// Settings describes the client configuration.
func Settings() string {
	return fmt.Sprintf("franz-go, acks=all, idempotent, %s, to %d partitions with 3 replicas and min.insync.replicas=2; a setting of the topic is altered every %s",
		load.PressSettings(), partitions, pollEvery)
}

// Config configures Run.
type Config struct {
	Cluster *peer.Cluster // running nodes; Run stops them
	Load    string        // description of the CPU contention
	For     time.Duration
	Stalls  func() (int, error) // returns the number of stalled syncs so far
	Keep    string              // directory in which the nodes' logs are saved after each change
	Say     func(format string, args ...any)
}

// Result holds the counts of one run.
type Result struct {
	Load        string  `json:"load"`
	Minutes     float64 `json:"minutes"`
	Controllers int     `json:"controllers"` // controller elections, including those without a winner
	Leaders     int     `json:"leaders"`     // new leader epochs over all partitions
	Stalls      int     `json:"stalls"`
	Altered     int     `json:"altered"` // configuration changes, each committed by the controller
	Acked       int64   `json:"acked"`   // records
}

// epochs identifies the current leadership. Every change increases an epoch.
type epochs struct {
	controller int32 // epoch of the active controller
	leaders    int32 // sum of the partitions' leader epochs
}

// Run produces as fast as possible and counts leadership changes.
func Run(ctx context.Context, cfg Config) (r Result, err error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(cfg.Cluster.Addrs()...))
	if err != nil {
		return r, err
	}
	defer cl.Close()
	if err := create(ctx, cl, len(cfg.Cluster.Nodes)); err != nil {
		return r, err
	}
	press, err := load.StartPress(load.Target{Addrs: cfg.Cluster.Addrs()}, topicName, partitions)
	if err != nil {
		return r, err
	}
	defer func() {
		_, acks, pressErr := press.Stop(func() { err = errors.Join(err, cfg.Cluster.Stop()) })
		r.Acked, err = acks, errors.Join(err, pressErr)
	}()
	if err := press.Await(warmAcks); err != nil {
		return r, err
	}
	before, err := settled(ctx, cl)
	if err != nil {
		return r, err
	}
	stalls, err := cfg.Stalls()
	if err != nil {
		return r, err
	}
	began := time.Now()
	altered := cfg.watch(ctx, cl, before)
	after, err := settled(ctx, cl)
	if err != nil {
		return r, err
	}
	r = Result{
		Load: cfg.Load, Minutes: time.Since(began).Minutes(),
		Controllers: int(after.controller - before.controller), Leaders: int(after.leaders - before.leaders), Altered: altered,
	}
	r.Stalls, err = cfg.Stalls()
	r.Stalls -= stalls
	return r, err
}

func create(ctx context.Context, cl *kgo.Client, replicas int) error {
	configs := map[string]*string{}
	for name, value := range map[string]string{"min.insync.replicas": "2", "segment.bytes": segmentBytes, "retention.bytes": retentionBytes} {
		configs[name] = &value
	}
	_, err := kadm.NewClient(cl).CreateTopic(ctx, partitions, int16(replicas), configs, topicName)
	return err
}

// watch alters settings and logs leadership changes until the time is up.
func (cfg *Config) watch(ctx context.Context, cl *kgo.Client, last epochs) (altered int) {
	began := time.Now()
	for time.Since(began) < cfg.For && ctx.Err() == nil {
		time.Sleep(min(pollEvery, cfg.For))
		if alter(ctx, cl, retentionMs+altered) == nil { // failures show up in the total
			altered++
		}
		now, err := readEpochs(ctx, cl)
		if err == nil && now != last { // after an error, a later poll sees the change
			after := time.Since(began).Round(time.Second)
			dir := filepath.Join(cfg.Keep, after.String())
			cfg.Say("steady: after %s: controller epoch %d, was %d; leader epochs %d, were %d; logs in %s (%v)",
				after, now.controller, last.controller, now.leaders, last.leaders, dir, cfg.Cluster.Keep(dir))
			last = now
		}
	}
	return altered
}

// retentionMs is the first value that retention.ms is set to.
const retentionMs = 100_000_000

func alter(ctx context.Context, cl *kgo.Client, retention int) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	value := strconv.Itoa(retention)
	results, err := kadm.NewClient(cl).AlterTopicConfigs(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "retention.ms", Value: &value}}, topicName)
	if err != nil {
		return err
	}
	_, err = results.On(topicName, func(r *kadm.AlterConfigsResponse) error { return r.Err })
	return err
}

// settled retries until it can read the current epochs.
func settled(ctx context.Context, cl *kgo.Client) (r epochs, err error) {
	err = wait.Every(waitTimeout, pollEvery, func() error {
		var err error
		if r, err = readEpochs(ctx, cl); ctx.Err() != nil {
			return nil
		}
		return err
	})
	return r, errors.Join(err, ctx.Err())
}

func readEpochs(ctx context.Context, cl *kgo.Client) (r epochs, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic = "__cluster_metadata"
	topic.Partitions = append(topic.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	req.Topics = append(req.Topics, topic)
	quorum, err := req.RequestWith(ctx, cl)
	if err != nil {
		return r, err
	}
	if len(quorum.Topics) != 1 || len(quorum.Topics[0].Partitions) != 1 || quorum.Topics[0].Partitions[0].LeaderID < 0 {
		return r, fmt.Errorf("describe the quorum: error %d", quorum.ErrorCode)
	}
	r.controller = quorum.Topics[0].Partitions[0].LeaderEpoch
	meta, err := kadm.NewClient(cl).Metadata(ctx, topicName)
	if err != nil {
		return r, err
	}
	for p := range int32(partitions) {
		d, ok := meta.Topics[topicName].Partitions[p]
		if !ok || d.Err != nil {
			return r, fmt.Errorf("partition %d has no leader (%v)", p, d.Err)
		}
		r.leaders += d.LeaderEpoch
	}
	return r, nil
}
