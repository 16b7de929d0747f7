// Package setting defines the properties of the mirror service.
package setting

import (
	"errors"
	"fmt"
	"time"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/internal/service"
)

// SourcePrefix starts the client properties of the source cluster.
const SourcePrefix = "source."

// Table returns the properties.
func Table() []service.Setting {
	return []service.Setting{
		{Name: "source.bootstrap.servers", Kind: service.List, Doc: "Bootstrap brokers of the source cluster. Its client properties, such as source.security.protocol, have the same prefix."},
		{Name: "bootstrap.servers", Kind: service.List, Doc: "Bootstrap brokers of the target cluster, which must be Moldau."},
		{Name: "name", Default: "default", Doc: "Name of the mirror. Instances with the same name share the partitions, and must have the same properties."},
		{Name: "topics", Default: ".*", Doc: "Regular expression for the whole names of the topics to copy. Names that start with two underscores are never copied."},
		{Name: "topics.exclude", Doc: "Regular expression for the topics not to copy."},
		{Name: "groups", Default: ".*", Doc: "Regular expression for the groups whose offsets to copy."},
		{Name: "groups.exclude", Doc: "Regular expression for the groups whose offsets not to copy."},
		{Name: "schemas.topic", Default: "_schemas", Doc: "Topic of the source's Schema Registry, which is copied even if topics does not match it. An empty value disables that."},
		{Name: "sync.acls", Kind: service.Bool, Default: "true", Doc: "Whether to copy the ACLs of the copied topics, of groups and of transactional IDs."},
		{Name: "sync.interval.ms", Kind: service.Millis, Default: "5000", Doc: "How often to copy new topics and partitions, configurations, group offsets and ACLs."},
		{Name: "replication.factor", Kind: service.Number, Default: "-1", Doc: "Replication factor of new topics. -1 means the source's factor, limited to the target's number of brokers."},
		{Name: "buffer.bytes", Kind: service.Number, Default: "134217728", Doc: "Approximate limit of the records in memory. A link with a long round trip needs about five times its bandwidth-delay product."},
		{Name: "connections", Kind: service.Number, Default: "4", Doc: "Number of connections that fetch from each source broker."},
		{Name: "request.timeout.ms", Kind: service.Millis, Default: "6000", Doc: "How long to wait for a response before reconnecting. The link must carry the largest batch in this time."},
		{Name: "session.timeout.ms", Kind: service.Millis, Default: "10000", Doc: "How long an instance may be unresponsive before other instances take its partitions."},
	}
}

// Values holds the validated properties.
type Values struct {
	Name              string
	Topics, Groups    regex.Matcher
	GroupPatterns     mirrorinfo.Groups
	ACLs              bool
	Interval          time.Duration
	ReplicationFactor int
	BufferBytes       int64
	Connections       int
	RequestTimeout    time.Duration
	SessionTimeout    time.Duration
}

// Of validates the properties.
func Of(set *service.Settings) (v Values, err error) {
	var errs []error
	within := func(name string, value, low, high int64) int64 {
		if value < low || value > high {
			errs = append(errs, fmt.Errorf("invalid value %d for %s: must be between %d and %d", value, name, low, high))
		}
		return value
	}
	number := func(name string, low, high int64) int64 { return within(name, set.Number(name), low, high) }
	duration := func(name string, low int64) time.Duration {
		return time.Duration(within(name, set.Millis(name).Milliseconds(), low, 3_600_000)) * time.Millisecond
	}
	match := func(compile func(setting, pattern string) (regex.Matcher, error), name string) regex.Matcher {
		match, err := compile(name, set.Text(name))
		errs = append(errs, err)
		return match
	}
	topics, notTopics, schemas := match(mirroring.TopicMatcher, "topics"), match(mirroring.TopicMatcher, "topics.exclude"), set.Text("schemas.topic")
	groups, notGroups := match(mirroring.Matcher, "groups"), match(mirroring.Matcher, "groups.exclude")
	v = Values{
		GroupPatterns: mirrorinfo.Groups{Include: set.Text("groups"), Exclude: set.Text("groups.exclude"), ACLs: set.Bool("sync.acls")},
		Name:          set.Text("name"), ACLs: set.Bool("sync.acls"), Interval: duration("sync.interval.ms", 50),
		Topics:            regex.Any(topics, regex.Equal(schemas)).Except(notTopics),
		Groups:            groups.Except(notGroups),
		ReplicationFactor: int(number("replication.factor", -1, 32767)), BufferBytes: number("buffer.bytes", 1<<20, 1<<40), Connections: int(number("connections", 1, 64)),
		RequestTimeout: duration("request.timeout.ms", 1000), SessionTimeout: duration("session.timeout.ms", 1000),
	}
	if v.ReplicationFactor == 0 {
		errs = append(errs, errors.New("invalid value 0 for replication.factor: must be positive or -1"))
	}
	errs = append(errs, mirroring.CheckName(v.Name))
	if len(set.List("source.bootstrap.servers")) == 0 {
		errs = append(errs, errors.New("no source cluster given: use --from or set source.bootstrap.servers"))
	}
	return v, errors.Join(errs...)
}
