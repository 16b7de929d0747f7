package tenant

import (
	"errors"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// none is the flag value that removes a limit or a rule.
const none = "none"

// limit is a flag that sets one numeric property of a tenant.
type limit struct {
	flag, key, usage string
	unit             unit
}

var limits = [...]limit{
	{"max-partitions", tenant.MaxPartitions, "maximum number of partitions in all of the tenant's topics", count},
	{"max-bytes", tenant.MaxBytes, "maximum size of the tenant's topics, not counting replicas, such as 100GB", size},
	{"produce-rate", tenant.ProduceRate, "maximum bytes per second written to the tenant's topics, such as 20MB", byteRate},
	{"consume-rate", tenant.ConsumeRate, "maximum bytes per second read by the members, such as 50MB", byteRate},
	{"max-connections", tenant.MaxConnections, "maximum number of connections of the members", count},
	{"connection-rate", tenant.ConnectionRate, "new connections of the members per second on each broker (default 100)", countRate},
	{"mutation-rate", tenant.MutationRate, "partitions created or deleted per second (default 20)", countRate},
}

// rule is a flag that sets a range of a topic policy.
type rule struct {
	flag, minKey, maxKey, usage string
	unit                        unit
	of                          func(tenant.Policy) tenant.Range
}

var rules = [...]rule{
	{"topic-partitions", tenant.TopicPartitionsMin, tenant.TopicPartitionsMax, "allowed partitions per topic, such as 1..24", count,
		func(p tenant.Policy) tenant.Range { return p.Partitions }},
	{"topic-replication", tenant.TopicReplicationMin, tenant.TopicReplicationMax, "allowed replication factors, such as 3 or 2..", count,
		func(p tenant.Policy) tenant.Range { return p.Replication }},
	{"topic-retention", tenant.TopicRetentionMin, tenant.TopicRetentionMax, "allowed retention times, such as 1h..30d or ..7d", duration,
		func(p tenant.Policy) tenant.Range { return p.RetentionMs }},
}

const patternFlag = "topic-pattern"

func addLimitFlags(flags *pflag.FlagSet) {
	for _, l := range limits {
		flags.String(l.flag, "", l.usage)
	}
}

func addPolicyFlags(flags *pflag.FlagSet) {
	flags.String(patternFlag, "", "regular expression that the whole name of a new topic must match")
	for _, r := range rules {
		flags.String(r.flag, "", r.usage)
	}
}

// changesOf returns the changes that the limit and policy flags ask for.
func changesOf(flags *pflag.FlagSet) (changes []kadm.AlterConfig, err error) {
	visit := func(name string, parse func(value string) error) {
		if f := flags.Lookup(name); f != nil && f.Changed && err == nil {
			if cause := parse(f.Value.String()); cause != nil {
				err = clikit.Usagef("invalid value %q for --%s: %v", f.Value, name, cause)
			}
		}
	}
	number := func(key, value string, u unit) error {
		if value = strings.TrimSpace(value); value == none || value == "" {
			changes = append(changes, remove(key))
			return nil
		}
		n, err := u.parse(value)
		changes = append(changes, set(key, strconv.FormatInt(n, 10)))
		return err
	}
	for _, l := range limits {
		visit(l.flag, func(value string) error { return number(l.key, value, l.unit) })
	}
	for _, r := range rules {
		visit(r.flag, func(value string) error {
			low, high := splitRange(value)
			if err := number(r.minKey, low, r.unit); err != nil {
				return errors.New(err.Error() + ", or a range MIN..MAX")
			}
			return number(r.maxKey, high, r.unit)
		})
	}
	visit(patternFlag, func(value string) error {
		if value == none {
			changes = append(changes, remove(tenant.TopicNamePattern))
		} else {
			changes = append(changes, set(tenant.TopicNamePattern, value))
		}
		return nil
	})
	return changes, err
}

// splitRange splits MIN..MAX, where either bound may be missing, or MIN-MAX. A single value is both
// bounds.
func splitRange(s string) (low, high string) {
	if low, high, ok := strings.Cut(s, ".."); ok {
		return low, high
	}
	if low, high, ok := strings.Cut(s, "-"); ok && low != "" && high != "" {
		return low, high
	}
	return s, s
}

func set(key, value string) kadm.AlterConfig {
	return kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: &value}
}

func remove(key string) kadm.AlterConfig { return kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key} }

// principals returns the value of tenant.Members for user names, which may start with "User:".
func principals(users []string) string {
	list := make([]string, len(users))
	for i, user := range users {
		list[i] = strings.TrimSpace(user)
		if !strings.HasPrefix(list[i], "Group:") { // the cluster rejects a group
			list[i] = "User:" + strings.TrimPrefix(list[i], "User:")
		}
	}
	return strings.Join(list, tenant.MemberSeparator)
}
