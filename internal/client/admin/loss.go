package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/units"
	"github.com/moldau/moldau/internal/client/admin/hazard"
)

// Loss describes the records that a config change would remove from a topic.
type Loss struct {
	Resource string `json:"resource"` // such as "topic orders"
	Reason   string `json:"reason"`
	// Records is an upper limit, because brokers delete whole segments, and because transaction
	// markers and compacted records have offsets too. It is -1 if the records cannot be counted.
	Records int64 `json:"records"`
	Total   int64 `json:"total"` // the offsets in the topic, or -1
}

func (l Loss) String() string {
	if l.Records < 0 {
		return l.Resource + ": " + l.Reason
	}
	return fmt.Sprintf("%s: %s: up to %d of %d records", l.Resource, l.Reason, l.Records, l.Total)
}

// IsHazardous reports whether changes to a resource touch a config that can lose data.
func IsHazardous(r ConfigResource, changes []kadm.AlterConfig) bool {
	isTopic := r.Type == kmsg.ConfigResourceTypeTopic
	names := hazard.Names(isTopic)
	return (isTopic || r.Type == kmsg.ConfigResourceTypeBroker) &&
		slices.ContainsFunc(changes, func(c kadm.AlterConfig) bool { return slices.Contains(names, c.Name) })
}

// Losses predicts which records the changes to a topic or to brokers would remove now. If the cluster
// does not respond, or denies a request, the result has a loss without a number.
func (c *Client) Losses(ctx context.Context, r ConfigResource, changes []kadm.AlterConfig, now time.Time) []Loss {
	losses := []Loss{}
	if !IsHazardous(r, changes) {
		return losses
	}
	affected, err := c.affectedTopics(ctx, r, changes)
	if err != nil {
		return []Loss{{r.String(), "the change may delete records, but its effect cannot be checked: " + err.Error(), -1, -1}}
	}
	counter := c.newCounter(ctx, affected, now)
	for _, t := range affected {
		loss := Loss{Resource: TopicResource(t.name).String(), Reason: strings.Join(t.reasons, "; ")}
		loss.Records, loss.Total = counter.count(ctx, t)
		if loss.Records != 0 {
			losses = append(losses, loss)
		}
	}
	return losses
}

// affectedTopic is a topic for which a change makes a hazard worse.
type affectedTopic struct {
	name    string
	after   map[string]string // the values of all hazards
	reasons []string
	// countable is true if the loss follows from the retention limits alone.
	countable bool
}

// affectedTopics applies the changes to a topic, or to all topics that inherit from a broker.
func (c *Client) affectedTopics(ctx context.Context, r ConfigResource, changes []kadm.AlterConfig) (affected []affectedTopic, err error) {
	isTopic := r.Type == kmsg.ConfigResourceTypeTopic
	names := []string{r.Name}
	if !isTopic {
		topics, err := c.adm.ListTopicsWithInternal(ctx)
		if err != nil {
			return nil, RequestError(err, "")
		}
		names = topics.Names()
	}
	described, err := c.describeNamed(ctx, kmsg.ConfigResourceTypeTopic, names, hazard.Names(true))
	if err != nil {
		return nil, err
	}
	var inherited map[string]string
	if slices.ContainsFunc(changes, func(c kadm.AlterConfig) bool { return c.Op == kadm.DeleteConfig }) {
		inherited = c.inheritedHazards(ctx, r)
	}
	for _, topic := range described {
		t := affectedTopic{name: topic.ResourceName, after: map[string]string{}, countable: true}
		for _, h := range hazard.All() {
			i := slices.IndexFunc(topic.Configs, func(e kmsg.DescribeConfigsResponseResourceConfig) bool { return e.Name == h.Topic })
			if i < 0 {
				continue
			}
			before := orEmpty(topic.Configs[i].Value)
			t.after[h.Topic] = before
			if isTopic || topic.Configs[i].Source != kmsg.ConfigSourceDynamicTopicConfig {
				t.change(h, before, valueAfter(h.Name(isTopic), before, cmp.Or(inherited[h.Broker], hazard.Unknown), changes))
			}
		}
		if len(t.reasons) > 0 {
			affected = append(affected, t)
		}
	}
	slices.SortFunc(affected, func(a, b affectedTopic) int { return strings.Compare(a.name, b.name) })
	return affected, nil
}

func (t *affectedTopic) change(h hazard.Hazard, before, after string) {
	t.after[h.Topic] = after
	if before == after || !h.Loses(before, after) {
		return
	}
	show := func(value string) string { return cmp.Or(units.Readable(h.Topic, value), value) }
	t.reasons = append(t.reasons, fmt.Sprintf("%s changes from %s to %s, so %s", h.Topic, show(before), show(after), h.Effect))
	addsOnlyDeletion := h.Topic == "cleanup.policy" && (strings.Contains(before, "compact") || !strings.Contains(after, "compact"))
	t.countable = t.countable && after != hazard.Unknown && (h.Effect == hazard.Deleted || addsOnlyDeletion)
}

// valueAfter applies the changes to the value of one config.
func valueAfter(name, value, inherited string, changes []kadm.AlterConfig) string {
	for _, change := range changes {
		operand := strings.TrimSpace(orEmpty(change.Value))
		switch {
		case change.Name != name:
		case change.Op == kadm.SetConfig:
			value = operand
		case change.Op == kadm.DeleteConfig:
			value = inherited
		case change.Op == kadm.AppendConfig:
			value += "," + operand
		default:
			value = strings.Join(slices.DeleteFunc(hazard.Policies(value), func(p string) bool { return slices.Contains(hazard.Policies(operand), p) }), ",")
		}
	}
	return value
}

// inheritedHazards returns, by their names for brokers, the values that apply if a resource sets none.
// It omits the values that it cannot read.
func (c *Client) inheritedHazards(ctx context.Context, r ConfigResource) map[string]string {
	broker, removed := r.Name, []kmsg.ConfigSource{kmsg.ConfigSourceDynamicBrokerConfig}
	if r.Type == kmsg.ConfigResourceTypeTopic || r.Name == "" {
		ids, _ := c.BrokerIDs(ctx)
		if len(ids) == 0 {
			return nil
		}
		broker, removed = strconv.Itoa(int(ids[0])), append(removed, kmsg.ConfigSourceDynamicDefaultBrokerConfig)
	}
	if r.Type == kmsg.ConfigResourceTypeTopic {
		removed = nil
	}
	const minutes, hours = "log.retention.minutes", "log.retention.hours"
	described, _ := c.describeNamed(ctx, kmsg.ConfigResourceTypeBroker, []string{broker}, append(hazard.Names(false), minutes, hours))
	values := map[string]string{}
	for _, resource := range described {
		for _, e := range resource.Configs {
			for _, s := range slices.Backward(e.ConfigSynonyms) { // the first synonym takes precedence
				if s.Value != nil && !slices.Contains(removed, s.Source) {
					values[e.Name] = hazard.InMilliseconds(s.Name, *s.Value)
				}
			}
		}
	}
	values[hazard.BrokerRetention] = cmp.Or(values[hazard.BrokerRetention], values[minutes], values[hours])
	return values
}

// describeNamed returns some configs of resources, with synonyms for brokers.
func (c *Client) describeNamed(ctx context.Context, kind kmsg.ConfigResourceType, names, configs []string) ([]kmsg.DescribeConfigsResponseResource, error) {
	if len(names) == 0 {
		return nil, nil
	}
	req := &kmsg.DescribeConfigsRequest{IncludeSynonyms: kind == kmsg.ConfigResourceTypeBroker}
	for _, name := range names {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name, ConfigNames: configs})
	}
	resp, err := req.RequestWith(ctx, c.raw)
	if err != nil {
		return nil, RequestError(err, "")
	}
	for _, r := range resp.Resources {
		err = cmp.Or(err, codeError(r.ErrorCode, r.ErrorMessage))
	}
	return resp.Resources, err
}

// counter counts the records that exceed retention limits. It shares its requests among the topics.
type counter struct {
	client *Client
	now    time.Time
	topics []string
	ranges Ranges
	sizes  *Sizes                       // nil until a topic has a size limit
	firsts map[int64]kadm.ListedOffsets // by retention time, the first offsets that are retained
}

func (c *Client) newCounter(ctx context.Context, affected []affectedTopic, now time.Time) *counter {
	n := &counter{client: c, now: now, firsts: map[int64]kadm.ListedOffsets{}}
	for _, t := range affected {
		n.topics = append(n.topics, t.name)
	}
	n.ranges = c.ListRanges(ctx, n.topics...)
	return n
}

// count returns the fields Records and Total of a Loss.
func (n *counter) count(ctx context.Context, t affectedTopic) (records, total int64) {
	total = n.ranges.Records(t.name)
	switch {
	case total <= 0:
		return total, total
	case !t.countable:
		return -1, total
	case !strings.Contains(t.after["cleanup.policy"], "delete"):
		return 0, total
	}
	ms, timeErr := strconv.ParseInt(t.after[hazard.TopicRetention], 10, 64)
	bytes, sizeErr := strconv.ParseInt(t.after["retention.bytes"], 10, 64)
	for _, p := range slices.Sorted(maps.Keys(n.ranges.starts[t.name])) {
		var expired, excess int64
		if timeErr == nil && ms >= 0 {
			expired = n.expired(ctx, t.name, p, ms)
		}
		if sizeErr == nil && bytes >= 0 {
			excess = n.excess(ctx, t.name, p, bytes)
		}
		if expired < 0 || excess < 0 {
			return -1, total
		}
		records += max(expired, excess)
	}
	return records, total
}

// expired returns the number of offsets in a partition that are older than a retention time, or -1.
func (n *counter) expired(ctx context.Context, topic string, partition int32, ms int64) int64 {
	firsts, known := n.firsts[ms]
	if !known { // a missing offset stands for the error; negative times have special meanings
		firsts, _ = n.client.adm.ListOffsetsAfterMilli(ctx, max(n.now.UnixMilli()-ms, 0), n.topics...)
		n.firsts[ms] = firsts
	}
	first, ok := firsts.Lookup(topic, partition)
	if !ok || first.Err != nil {
		return -1
	}
	start, end, _ := n.ranges.Of(topic, partition)
	return max(min(first.Offset, end)-start, 0)
}

// excess estimates the number of offsets in a partition that exceed a size limit, or returns -1.
func (n *counter) excess(ctx context.Context, topic string, partition int32, limit int64) int64 {
	if n.sizes == nil {
		sizes, _ := ReadSizes(ctx, n.client.adm, n.client.raw) // a missing size stands for the error
		n.sizes = &sizes
	}
	start, end, _ := n.ranges.Of(topic, partition)
	size := n.sizes.Partition(topic, partition)
	switch {
	case size < 0:
		return -1
	case size <= limit:
		return 0
	}
	return end - start - int64(float64(end-start)*float64(limit)/float64(size))
}
