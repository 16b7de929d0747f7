package streams

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/streams/internal/engine"
)

// startTimeout is how long an application waits for its brokers when it starts.
const startTimeout = 30 * time.Second

// additionalRetentionMs is how much longer a changelog retains old versions than its table does.
const additionalRetentionMs = 24 * 60 * 60 * 1000

// prepare finds the topics, counts their partitions and creates the internal topics. It calls check, unless
// that is nil, before it changes anything.
func (a *App) prepare(ctx context.Context, cl *kgo.Client, check func(context.Context, *kgo.Client) error) error {
	adm := kadm.NewClient(cl)
	given, err := a.given(ctx, adm)
	if err != nil {
		return err
	}
	err = a.addRoutes(ctx, cl, given)
	if err != nil {
		return err
	}
	plan := new(*a.built.Matched(given))
	counts, err := plan.Resumed(given)
	if err != nil {
		return err
	}
	for _, g := range plan.Globals {
		if given[g.Topic] == 0 {
			return fmt.Errorf("the topic %s does not exist: create it before the application starts", g.Topic)
		}
		counts[g.Topic] = given[g.Topic]
	}
	if err := a.sinks(plan, given, counts); err != nil {
		return err
	}
	if check != nil {
		if err := check(ctx, cl); err != nil {
			return err
		}
	}
	plan.Counts = counts
	a.reshape(&shape{plan, counts, given})
	a.sizeInputs(ctx, adm)
	var unconfigured []string // topics that may reject or replace timestamps
	create := func(topic string, partitions int32, config map[string]string) error {
		configured, err := a.create(ctx, cl, topic, partitions, config)
		if !configured && (topic != a.cfg.DeadLetters || topic == defaultDeadLetters(plan.App)) { // other applications may share the topic
			unconfigured = append(unconfigured, topic)
		}
		return err
	}
	for _, sub := range plan.Subs {
		for _, s := range sub.Sources {
			if s.Internal {
				if err := create(s.Topic, counts[s.Topic], map[string]string{"cleanup.policy": "delete", "retention.ms": "-1"}); err != nil {
					return err
				}
			}
		}
		for _, spec := range sub.Stores {
			if err := create(spec.Topic, sub.Count(counts), changelogConfig(spec)); err != nil {
				return err
			}
		}
	}
	if a.previous != nil {
		_, err := a.create(ctx, cl, topologyTopic(plan.App), 1, map[string]string{"cleanup.policy": "compact"})
		if err != nil {
			return err
		}
	}
	if (a.cfg.OnFailure != nil || a.cfg.OnLate != nil) && a.cfg.DeadLetters != "" {
		if err := create(a.cfg.DeadLetters, 1, nil); err != nil {
			return err
		}
	}
	a.allowTimestamps(ctx, adm, unconfigured)
	a.sizeOutputs(ctx, adm)
	return nil
}

// reshape switches to a new set of topics. No task may be running.
func (a *App) reshape(s *shape) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.shape.Store(s)
	for _, r := range a.replicas { //det:ok entries are independent
		if r.sub != nil {
			r.sub = s.plan.Subs[r.sub.ID]
		}
	}
}

// given returns the partition counts of the topics that the application names or that its patterns
// may match.
func (a *App) given(ctx context.Context, adm *kadm.Client) (map[string]int32, error) {
	var names []string
	for _, sub := range a.built.Subs {
		names = append(names, sub.Sinks...)
		for _, s := range sub.Sources {
			names = append(names, s.Topic)
		}
	}
	for _, t := range a.built.Together {
		if t.Unless != "" {
			names = append(names, t.Unless)
		}
	}
	for _, g := range a.built.Globals {
		names = append(names, g.Topic)
	}
	if a.built.Patterns() {
		names = nil // all topics
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	details, err := adm.ListTopics(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("the brokers %v do not respond to Kafka requests; check that Config.Brokers lists their client addresses: %w", a.cfg.Brokers, err)
	}
	given := map[string]int32{}
	for _, d := range details {
		if d.Err == nil {
			given[d.Topic] = int32(len(d.Partitions))
		}
	}
	return given, nil
}

// sinks checks that the output topics exist, unless the client is allowed to create topics
// automatically.
func (a *App) sinks(plan *engine.Plan, given, counts map[string]int32) error {
	options, err := a.newClient()
	if err != nil {
		return err
	}
	defer options.Close()
	if makes, ok := options.OptValue(kgo.AllowAutoTopicCreation).(bool); ok && makes {
		return nil
	}
	var missing []error
	for _, sub := range plan.Subs {
		for _, n := range sub.Nodes {
			if n.Topic != "" && given[n.Topic]+counts[n.Topic] == 0 && slices.Contains(sub.Sinks, n.Topic) {
				missing = append(missing, fmt.Errorf("the topic %s does not exist, and %s at %s writes to it: create it before the application starts", n.Topic, n.Op, n.Where))
			}
		}
	}
	return errors.Join(missing...)
}

// errMoreTopics ends a session, so that the next session reads the new topics or partitions.
var errMoreTopics = errors.New("there are new topics or partitions to read")

// newTopicsEvery is how often an application checks for new partitions and for topics that match a
// pattern.
const newTopicsEvery = 5 * time.Second

// watchTopics notifies the session when there are new topics or partitions to read, or when an input
// topic was deleted.
func (s *session) watchTopics(ctx context.Context) {
	adm, missed := kadm.NewClient(s.cl), false
	for ticks := time.NewTicker(newTopicsEvery); ; {
		select {
		case <-ctx.Done():
			ticks.Stop()
			return
		case <-ticks.C:
		}
		given, err := s.a.given(ctx, adm)
		if err != nil {
			continue // the brokers are unreachable, which the session also detects
		}
		missing := s.a.lacksInput(given)
		if !s.a.plan().Reads(s.a.built.Matched(given)) || s.a.outgrown(given) || missing && missed { // one broker may have old metadata
			s.grown.Store(true)
			return
		}
		missed = missing
	}
}

// lacksInput reports whether an input topic that the topology names does not exist.
func (a *App) lacksInput(given map[string]int32) bool {
	return slices.ContainsFunc(a.built.Subs, func(sub *engine.Sub) bool {
		return slices.ContainsFunc(sub.Sources, func(s *engine.Source) bool { return !s.Internal && s.Match == nil && given[s.Topic] == 0 })
	})
}

// outgrown reports whether an input topic has gained partitions.
func (a *App) outgrown(given map[string]int32) bool {
	for topic, n := range a.counts() { //det:ok any match suffices
		if given[topic] > n {
			return true
		}
	}
	return false
}

// changelogConfig returns the topic configuration of a changelog. Unlike in Kafka Streams, the
// changelog of a window store has no retention time. With a retention time, the broker would delete
// open windows if their records are old or the application is stalled. Instead, the tasks write a
// tombstone for each window when it expires.
func changelogConfig(spec *engine.StoreSpec) map[string]string {
	config := map[string]string{"cleanup.policy": "compact"}
	if spec.Kind == engine.Versioned {
		config["min.compaction.lag.ms"] = strconv.FormatInt(spec.RetentionMs+additionalRetentionMs, 10)
	}
	return config
}

// create creates a topic, or checks that the existing topic has the right number of partitions.
// configured reports that it created the topic with the properties of anyTimestamp.
func (a *App) create(ctx context.Context, cl *kgo.Client, topic string, partitions int32, config map[string]string) (configured bool, err error) {
	adm, values := kadm.NewClient(cl), map[string]string{}
	if a.ownSize > 0 {
		values[maxMessageBytes] = fmt.Sprint(a.ownSize)
	}
	maps.Copy(values, config)
	all := maps.Clone(values)
	maps.Copy(all, anyTimestamp())
	request := func(values map[string]string) error {
		spec := topicadmin.Spec{Name: topic, Partitions: partitions, Replicas: a.cfg.Replication, Configs: values}
		return topicadmin.Create(ctx, cl, spec)
	}
	err = request(all)
	configured = err == nil
	if errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.PolicyViolation) { // Kafka before 3.6 does not have the timestamp limits
		err = request(values)
	}
	switch {
	case err == nil:
		a.cfg.Logger.Info("topic created", "topic", topic, "partitions", partitions)
		a.sizes[topic] = a.ownSize // other brokers may not know of the topic yet
		return configured, nil
	case errors.Is(err, kerr.TopicAlreadyExists):
		return false, a.checkPartitions(ctx, adm, topic, partitions)
	case errors.Is(err, kerr.TopicAuthorizationFailed): // the broker checks the permission before it looks for the topic
		if details, _ := adm.ListTopics(ctx, topic); len(details[topic].Partitions) > 0 { // without a response, err is reported
			return false, a.checkPartitions(ctx, adm, topic, partitions)
		}
	}
	return false, fmt.Errorf("cannot create the topic %s: %w", topic, err)
}

// checkPartitions checks that an existing topic has the right number of partitions.
func (a *App) checkPartitions(ctx context.Context, adm *kadm.Client, topic string, partitions int32) error {
	n := int32(0)
	for n == 0 { // another instance just created it, and not all brokers know of it yet
		details, err := adm.ListTopics(ctx, topic)
		if err != nil {
			return fmt.Errorf("cannot describe the topic %s: %w", topic, err)
		}
		if n = int32(len(details[topic].Partitions)); n == 0 {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-time.After(50 * time.Millisecond):
			}
		}
	}
	if n != partitions && topic != a.cfg.DeadLetters {
		return engine.Mismatch{Err: fmt.Errorf("the topic %s has %d partitions, but the application needs %d because its input gained partitions. "+
			"Keys would not find their state; use another application id, or delete the internal topics, which discards the state, and restart", topic, n, partitions)}
	}
	return nil
}
