package worker

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/client/kafkaclient/compression"
	"github.com/moldau/moldau/internal/java/regex"
)

const defaultGroup = "default"

// addCreation applies a topic.creation.* property, given without the prefix. It returns a problem
// description, or "".
func (p *Plan) addCreation(key, value string) string {
	if key == "enable" { // a worker property that is often copied into connectors
		if !strings.EqualFold(value, "true") {
			return "cannot be disabled: source connectors always create missing topics"
		}
		return ""
	}
	name, key, _ := strings.Cut(key, ".")
	if name != defaultGroup && !slices.Contains(p.Common.List("topic.creation.groups"), name) {
		return fmt.Sprintf("group %s is not in topic.creation.groups", name)
	}
	at := slices.IndexFunc(p.creation, func(g topicGroup) bool { return g.name == name })
	if at < 0 {
		at = len(p.creation)
		p.creation = append(p.creation, topicGroup{name: name, partitions: -1, replicas: -1, configs: map[string]string{}})
	}
	g := &p.creation[at]
	switch key {
	case "partitions", "replication.factor":
		n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 16)
		if err != nil || n == 0 || n < -1 {
			return fmt.Sprintf("Invalid value %s: must be positive, or -1 for the cluster's default", value)
		}
		if key == "partitions" {
			g.partitions = int32(n)
		} else {
			g.replicas = int16(n)
		}
	case "include", "exclude":
		for _, text := range strings.Split(value, ",") {
			pattern, err := regex.CompileWhole(strings.TrimSpace(text))
			if err != nil {
				return err.Error()
			}
			if key == "include" {
				g.include = append(g.include, pattern.Match)
			} else {
				g.exclude = append(g.exclude, pattern.Match)
			}
		}
	default:
		g.configs[key] = value
	}
	return ""
}

// groupOf returns the creation settings for a topic.
func (p *Plan) groupOf(topic string) (topicGroup, error) {
	fallback := topicGroup{partitions: -1, replicas: -1}
	for _, g := range p.creation {
		if g.name == defaultGroup {
			fallback = g
		}
	}
	for _, name := range p.Common.List("topic.creation.groups") {
		for _, g := range p.creation {
			if g.name != name {
				continue
			}
			matches, err := regex.Any(g.include...).Except(regex.Any(g.exclude...))(topic)
			if err != nil {
				return g, fmt.Errorf("topic.creation.%s: %w", name, err)
			}
			if matches {
				if g.partitions == -1 {
					g.partitions = fallback.partitions
				}
				if g.replicas == -1 {
					g.replicas = fallback.replicas
				}
				return g, nil
			}
		}
	}
	return fallback, nil
}

// createTopic creates a topic if it does not exist.
func (s *sender) createTopic(ctx context.Context, topic string, g topicGroup) error {
	admin := kadm.NewClient(s.client)
	known, err := admin.ListTopics(ctx, topic)
	switch {
	case isDenied(err):
		return sdk.Retriable(s.account.explainDenied(err, acl.Write, topic))
	case err != nil:
		return sdk.Retriable(fmt.Errorf("describe topic %s: %w", topic, err))
	case known[topic].Err == nil:
		return nil
	}
	if g.replicas > 0 {
		if brokers, err := admin.ListBrokers(ctx); err == nil {
			g.replicas = min(g.replicas, int16(len(brokers)))
		}
	}
	spec := topicadmin.Spec{Name: topic, Partitions: g.partitions, Replicas: g.replicas, Configs: g.configs}
	if err := topicadmin.Ensure(ctx, s.client, spec); err != nil {
		return fmt.Errorf("create topic %s: %w", topic, s.account.explainDenied(err, acl.Create, topic))
	}
	return nil
}

// override is an overridden property of a producer, consumer or admin client.
type override struct{ clientKind, name, value string }

// addOverride applies a client override. It returns a problem description, or "".
func (p *Plan) addOverride(key, value string) string {
	clientKind, name, _ := strings.Cut(key, ".override.")
	if _, err := clientOption(clientKind, name, value); err != nil {
		return err.Error()
	}
	p.overrides = append(p.overrides, override{clientKind, name, value})
	return ""
}

// options returns the options for the given kind of client. The connector's overrides follow the
// worker's properties, and so take precedence.
func (p *Plan) options(clientKind string) (opts []kgo.Opt) {
	var inherited []override
	for _, key := range sdk.SortedKeys(p.defaults) {
		if name, ok := strings.CutPrefix(key, clientKind+"."); ok {
			inherited = append(inherited, override{clientKind, name, p.defaults[key]})
		}
	}
	for _, o := range append(inherited, p.overrides...) {
		if o.clientKind == clientKind {
			opt, _ := clientOption(o.clientKind, o.name, o.value) // already validated
			if opt != nil {
				opts = append(opts, opt)
			}
		}
	}
	return opts
}

func checkRange(name, value string, least int64) error {
	if n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 32); err != nil || n < least {
		return fmt.Errorf("Invalid value %s for configuration %s: must be an integer from %d to %d", value, name, least, math.MaxInt32)
	}
	return nil
}

func clientOption(clientKind, name, value string) (kgo.Opt, error) {
	number := func(make func(n int64) kgo.Opt) (kgo.Opt, error) {
		n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
		if err != nil || n < 0 {
			return nil, fmt.Errorf("Invalid value %s for configuration %s: must be a non-negative integer", value, name)
		}
		return make(n), nil
	}
	switch clientKind + " " + name {
	case "producer compression.type":
		codec, ok := compression.Codec(value)
		if !ok {
			return nil, fmt.Errorf("Invalid value %s for configuration %s: must be none, gzip, snappy, lz4 or zstd", value, name)
		}
		return kgo.ProducerBatchCompression(codec), nil
	case "producer linger.ms":
		return number(func(n int64) kgo.Opt { return kgo.ProducerLinger(time.Duration(n) * time.Millisecond) })
	case "producer batch.size", "producer max.request.size":
		return number(func(n int64) kgo.Opt { return kgo.ProducerBatchMaxBytes(int32(min(max(n, 1<<20), 1<<30))) })
	case "producer transaction.timeout.ms":
		return number(func(n int64) kgo.Opt { return kgo.TransactionTimeout(time.Duration(n) * time.Millisecond) })
	case "consumer auto.offset.reset":
		switch value {
		case "earliest":
			return kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), nil
		case "latest":
			return kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), nil
		}
		return nil, fmt.Errorf("Invalid value %s for configuration %s: must be earliest or latest", value, name)
	case "consumer isolation.level":
		if value == "read_committed" {
			return kgo.FetchIsolationLevel(kgo.ReadCommitted()), nil
		}
		return kgo.FetchIsolationLevel(kgo.ReadUncommitted()), nil
	case "consumer fetch.min.bytes":
		return number(func(n int64) kgo.Opt { return kgo.FetchMinBytes(int32(n)) })
	case "consumer fetch.max.wait.ms":
		return number(func(n int64) kgo.Opt { return kgo.FetchMaxWait(time.Duration(n) * time.Millisecond) })
	case "consumer max.partition.fetch.bytes":
		return number(func(n int64) kgo.Opt { return kgo.FetchMaxPartitionBytes(int32(n)) })
	case "consumer max.poll.records":
		return nil, checkRange(name, value, 1) // see Plan.consumerNumber
	case "consumer session.timeout.ms", "consumer max.poll.interval.ms":
		return nil, checkRange(name, value, 100) // the minimum of the Kafka client
	case "producer acks", "producer buffer.memory", "producer retries", "producer max.in.flight.requests.per.connection", "producer enable.idempotence":
		return nil, nil // records are always acknowledged by all in-sync replicas, and in order
	}
	return nil, fmt.Errorf("%s.override.%s is not supported", clientKind, name)
}
