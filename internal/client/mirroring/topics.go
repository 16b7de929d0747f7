package mirroring

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// Configs returns the names of the copied properties and of the properties of mirror topics.
func Configs() []string {
	return append(mirrorinfo.CopiedConfigs(), mirrorapi.StateConfig, mirrorapi.SourceConfig, mirrorapi.EndsConfig)
}

// Change sets properties of a topic. An empty value deletes a property.
type Change struct {
	Topic *Topic
	Set   map[string]string
	Err   error
}

// Alter applies changes, sets their errors and updates their topics. It returns the first error.
func (c *Cluster) Alter(ctx context.Context, changes []*Change) (first error) {
	for chunk := range slices.Chunk(changes, resourcesMax) {
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		for _, change := range chunk {
			req.Resources = append(req.Resources, change.resource())
		}
		resp, err := req.RequestWith(ctx, c.Client)
		for _, change := range chunk {
			change.Err = cmp.Or(err, errNoResponse)
			for i := 0; err == nil && i < len(resp.Resources); i++ {
				if r := &resp.Resources[i]; r.ResourceName == change.Topic.Name {
					change.Err = Error(r.ErrorCode, r.ErrorMessage)
				}
			}
			first = cmp.Or(first, change.finish())
		}
	}
	return first
}

func (c *Change) resource() kmsg.IncrementalAlterConfigsRequestResource {
	r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: c.Topic.Name}
	for _, name := range slices.Sorted(maps.Keys(c.Set)) {
		entry := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete}
		if value := c.Set[name]; value != "" {
			entry.Op, entry.Value = kmsg.IncrementalAlterConfigOpSet, &value
		}
		r.Configs = append(r.Configs, entry)
	}
	return r
}

func (c *Change) finish() error {
	if c.Err != nil {
		c.Err = fmt.Errorf("cannot set %s of topic %s: %w", strings.Join(slices.Sorted(maps.Keys(c.Set)), ", "), c.Topic.Name, c.Err)
		return c.Err
	}
	for name, value := range c.Set { //det:ok entries are independent
		c.Topic.Configs[name] = Config{value, value != ""}
	}
	return nil
}

// SetState changes the state of topics.
func (c *Cluster) SetState(ctx context.Context, topics []*Topic, state mirrorapi.State) error {
	var changes []*Change
	for _, t := range topics {
		changes = append(changes, &Change{Topic: t, Set: map[string]string{mirrorapi.StateConfig: string(state)}})
	}
	return c.Alter(ctx, changes)
}

// CopyConfigs gives mirror topics the properties of their sources, and returns the errors. A value that
// the target rejects does not hold back the other values.
func (c *Cluster) CopyConfigs(ctx context.Context, source *Catalog, topics []*Topic) (errs []error) {
	var changes []*Change
	for _, t := range topics {
		if set := configChanges(source.Topic(t.Name), t); len(set) > 0 {
			changes = append(changes, &Change{Topic: t, Set: set})
		}
	}
	if c.Alter(ctx, changes) == nil {
		return nil
	}
	for _, change := range changes {
		if change.Err != nil && temporary(change.Err) {
			errs = append(errs, change.Err)
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(change.Set)) {
			if change.Err == nil {
				break
			}
			if err := c.Alter(ctx, []*Change{{Topic: change.Topic, Set: map[string]string{name: change.Set[name]}}}); err != nil {
				errs = append(errs, err)
			}
		}
	}
	return errs
}

// DifferingConfigs returns the sorted names of the properties that CopyConfigs would change in a mirror topic.
func DifferingConfigs(from, to *Topic) []string {
	return slices.Sorted(maps.Keys(configChanges(from, to)))
}

func configChanges(from, to *Topic) map[string]string {
	set := map[string]string{}
	for i, name := range mirrorinfo.CopiedConfigs() {
		want, known := from.Configs[name]
		switch have := to.Configs[name]; {
		case known && want.Value != "" && (want.Explicit || i < len(mirrorinfo.EssentialConfigs())):
			if have != (Config{want.Value, true}) {
				set[name] = want.Value
			}
		case known && have.Explicit:
			set[name] = ""
		}
	}
	return set
}

// Generation identifies one period in which a topic follows a source.
type Generation struct {
	Mirror string // the name of the mirror
	// Round counts the reversals, which shows the direction of the latest promotion.
	Round int
}

// Generation returns the generation in the topic's source.
func (t *Topic) Generation() (g Generation) {
	if parts := strings.Split(t.Source().Generation, ":"); len(parts) == 3 {
		g.Mirror = parts[0]
		g.Round, _ = strconv.Atoi(parts[1]) // an invalid round counts as the first
	}
	return g
}

// Supersedes reports whether t was promoted from its namesake in source after that topic's own promotion,
// so that t has the newer records. A nil topic supersedes nothing.
func (t *Topic) Supersedes(from *Topic, source *Catalog) bool {
	return t != nil && t.Source().ClusterID == source.ClusterID && t.Generation().Round > from.Generation().Round
}

// SourceOf returns a new value of mirrorapi.SourceConfig for a topic that follows from.
func (g Generation) SourceOf(clusterID string, from *Topic, entropy clock.Entropy) string {
	var random [4]byte
	entropy.Read(random[:])
	return mirrorapi.Source{ClusterID: clusterID, TopicID: from.IDText(), Generation: fmt.Sprintf("%s:%d:%x", g.Mirror, g.Round, random)}.String()
}

// ReplicasFor returns the default replication factor of a mirror topic of from in the cluster c.
func (c *Catalog) ReplicasFor(from *Topic) int {
	if from.Replicas < c.Brokers || c.Brokers >= 3 {
		return max(min(from.Replicas, c.Brokers), 1)
	}
	return -1 // the cluster's default, because its metadata omits the brokers that are offline
}

// Creation describes a mirror topic of from. CopyConfigs sets its other properties.
func Creation(from *Topic, source string, replicas int) topicadmin.Spec {
	configs := map[string]string{mirrorapi.StateConfig: string(mirrorapi.Starting), mirrorapi.SourceConfig: source}
	if policy := from.Configs["cleanup.policy"].Value; policy != "" {
		configs["cleanup.policy"] = policy
	}
	partitions := int32(len(from.Partitions))
	return topicadmin.Spec{Name: from.Name, Partitions: partitions, Replicas: int16(replicas), Configs: configs}
}

// Create creates topics, and returns the errors.
func (c *Cluster) Create(ctx context.Context, topics []topicadmin.Spec) (errs []error) {
	results, err := topicadmin.CreateAll(ctx, c.Client, topicadmin.Options{Timeout: time.Minute}, topics)
	for _, r := range results {
		if r.Err != nil {
			errs = append(errs, fmt.Errorf("cannot create topic %s: %w", r.Name, r.Err))
		}
	}
	if err != nil {
		errs = append(errs, fmt.Errorf("cannot create topics: %w", err))
	}
	return errs
}
