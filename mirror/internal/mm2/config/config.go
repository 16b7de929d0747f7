// Package config interprets mm2.properties, the configuration file of MirrorMaker 2, and
// implements its topic names and filters. It performs no I/O.
package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/java/properties"
)

// BandwidthMin is the lowest bandwidth limit, in bytes per second. At this rate a batch of 1 MiB
// still arrives within a transaction's timeout.
const BandwidthMin = 4096

// Config is an interpreted mm2.properties file.
type Config struct {
	Clusters []*Cluster
	// Flows and Heartbeats are those that this process runs.
	Flows      []*Flow
	Heartbeats []Heartbeat
	// Rest holds the properties that are not MirrorMaker's. The caller must check them.
	Rest []properties.Property
	// Warnings lists the properties that have no effect.
	Warnings []string

	all []*Flow // includes the flows of other processes
}

// Cluster describes the connections to one cluster.
type Cluster struct {
	Alias   string
	Brokers []string
	// Security holds the client's security properties without the alias. A later property overrides
	// an earlier one.
	Security []properties.Property
	// Bandwidth limits each direction, in bytes per second. Zero means no limit.
	Bandwidth int64
}

// Heartbeat describes the heartbeats that one pair of clusters emits into its target.
type Heartbeat struct {
	Source, Target string
	Interval       time.Duration
	Replicas       Replicas
}

// Replicas is the replication factor of a new topic.
type Replicas struct {
	Count int16 // -1 selects the broker's default
	// Given is false for a default value, which is lowered to the number of brokers.
	Given bool
}

// DefaultedTopics returns the internal topics in a cluster whose replication factor is not configured.
func (c *Config) DefaultedTopics(alias string) []string {
	given := map[string]bool{}
	add := func(target string, replicas Replicas, topics ...string) {
		for _, topic := range topics {
			if target == alias {
				given[topic] = given[topic] || replicas.Given
			}
		}
	}
	for _, f := range c.Flows {
		add(f.Target, f.OffsetsReplicas, f.OffsetsTopic, f.RunsTopic(), mirrorinfo.Topic)
		add(f.Target, f.CheckpointReplicas, f.Policy.Checkpoints(f.Source))
	}
	for _, beat := range c.Heartbeats {
		add(beat.Target, beat.Replicas, HeartbeatsTopic)
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(given)), func(topic string) bool { return given[topic] })
}

// Flow describes the copying from one cluster to another. A zero interval disables its activity.
type Flow struct {
	Source, Target string
	Policy         Policy
	Topics, Groups Filter
	CopyHeartbeats bool
	// Resume selects the topics that continue after the source has lost records.
	Resume          Patterns
	ExcludedConfigs Patterns
	// SourceDefaults makes the defaults of the source's brokers explicit in remote topics.
	SourceDefaults bool
	FromLatest     bool
	// Compression is the codec for batches that the source stores uncompressed, or "none".
	Compression string
	// FetchBytes limits the size of a fetch response.
	FetchBytes int32

	Group, OffsetsTopic string
	OffsetsPartitions   int32

	TopicReplicas, CheckpointReplicas, OffsetsReplicas Replicas

	Commit, Status, SessionTimeout, HeartbeatInterval             time.Duration
	RefreshTopics, SyncConfigs, SyncACLs, Checkpoints, SyncGroups time.Duration
}

// Name returns the prefix of the flow's properties, without the final period.
func (f *Flow) Name() string { return f.Source + "->" + f.Target }

// RunsTopic returns the topic of the target that maps source offsets to target offsets.
func (f *Flow) RunsTopic() string { return "mm2-offset-runs." + f.Source + ".internal" }

// TransactionalID returns the ID that MirrorMaker gives its first task with exactly-once support.
func (f *Flow) TransactionalID() string { return f.Group + "-MirrorSourceConnector-0" }

// Cluster returns the cluster with an alias, or nil.
func (c *Config) Cluster(alias string) *Cluster {
	if i := slices.IndexFunc(c.Clusters, func(c *Cluster) bool { return c.Alias == alias }); i >= 0 {
		return c.Clusters[i]
	}
	return nil
}

// Parse interprets the properties. If targets is not empty, the result has only the flows and
// heartbeats that write to those clusters. The error lists all invalid properties.
func Parse(given []properties.Property, targets []string) (*Config, error) {
	r, c := newReader(given), &Config{}
	for _, alias := range split(r.text("", "clusters")) {
		if c.Cluster(alias) == nil {
			c.Clusters = append(c.Clusters, r.cluster(alias))
		}
	}
	if len(c.Clusters) < 2 {
		return nil, errors.New("the property clusters must list at least two aliases, as in clusters=A,B")
	}
	for _, alias := range targets {
		if c.Cluster(alias) == nil {
			r.errs = append(r.errs, fmt.Errorf("the property clusters does not list %q", alias))
		}
	}
	for _, source := range c.Clusters {
		for _, target := range c.Clusters {
			if source != target {
				c.addPair(r, source, target, len(targets) == 0 || slices.Contains(targets, target.Alias))
			}
		}
	}
	if len(c.all) == 0 {
		r.errs = append(r.errs, fmt.Errorf("no flow is enabled: set a property such as %s->%s.enabled=true", c.Clusters[0].Alias, c.Clusters[1].Alias))
	}
	c.sortUnread(r)
	return c, errors.Join(r.errs...)
}

func (c *Config) addPair(r *reader, source, target *Cluster, local bool) {
	s := scope{r, source.Alias + "->" + target.Alias + "."}
	beat := Heartbeat{source.Alias, target.Alias, s.periodic("emit.heartbeats", true, 1), s.replicas(3, s.names("heartbeats.topic.replication.factor")...)}
	if local && beat.Interval > 0 {
		c.Heartbeats = append(c.Heartbeats, beat)
	}
	if !s.truth(false, s.names("enabled")...) {
		return
	}
	f := s.flow(source, target)
	if i := slices.IndexFunc(c.all, func(other *Flow) bool { return other.Target == f.Target && other.Group == f.Group }); i >= 0 { // the group elects only one flow
		r.errs = append(r.errs, fmt.Errorf("the flows %s and %s cannot share the group %s: remove %s.group.id", c.all[i].Name(), f.Name(), f.Group, f.Target))
	}
	if c.all = append(c.all, f); local {
		c.Flows = append(c.Flows, f)
	}
}

func (r *reader) cluster(alias string) *Cluster {
	c := &Cluster{Alias: alias, Bandwidth: r.number(0, 0, 1<<40, alias+".moldau.bandwidth.bytes.per.second")}
	if strings.Trim(alias, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") != "" {
		r.errs = append(r.errs, fmt.Errorf("invalid alias %q in clusters: must consist of letters, digits, periods, underscores and hyphens", alias))
	}
	if c.Bandwidth > 0 && c.Bandwidth < BandwidthMin {
		r.invalid(fmt.Sprintf("0 or at least %d", BandwidthMin), alias+".moldau.bandwidth.bytes.per.second")
	}
	if c.Brokers = split(r.text("", alias+".bootstrap.servers", "bootstrap.servers")); len(c.Brokers) == 0 {
		r.errs = append(r.errs, fmt.Errorf("cluster %s has no brokers: set %[1]s.bootstrap.servers=host:port", alias))
	}
	for _, prefix := range []string{"", alias + "."} {
		for _, p := range r.given {
			if name, ok := strings.CutPrefix(p.Name, prefix); ok && isSecurity(name) {
				r.read[p.Name], p.Name = true, name
				c.Security = append(c.Security, p)
			}
		}
	}
	return c
}

// isSecurity reports whether name is a security property of a Kafka client.
func isSecurity(name string) bool {
	name = cutAny(name, "producer.", "consumer.", "admin.")
	return name != cutAny(name, "security.", "ssl.", "sasl.", "java.security.krb5.", "moldau.sasl.kerberos.")
}

// cutAny removes the first of the prefixes that name has.
func cutAny(name string, prefixes ...string) string {
	for _, prefix := range prefixes {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			return rest
		}
	}
	return name
}
