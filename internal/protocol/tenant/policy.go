package tenant

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
)

// The properties of a topic policy.
const (
	TopicNamePattern    = "topic.name.pattern"
	TopicPartitionsMin  = "topic.partitions.min"
	TopicPartitionsMax  = "topic.partitions.max"
	TopicReplicationMin = "topic.replication.factor.min"
	TopicReplicationMax = "topic.replication.factor.max"
	TopicRetentionMin   = "topic.retention.ms.min"
	TopicRetentionMax   = "topic.retention.ms.max"
)

// patternBytesMax is the maximum length of a name pattern.
const patternBytesMax = 1000

// Policy restricts the topics that clients can create, and later changes to them. The zero value
// allows every topic.
type Policy struct {
	// Pattern is a regular expression that must match the whole name, or "" for any name.
	Pattern                              string
	Partitions, Replication, RetentionMs Range

	compiled *regexp.Regexp
}

// Range is an inclusive range. A bound of zero means no bound.
type Range struct{ Min, Max int64 }

func (p *Policy) bounds() map[string]*int64 {
	return map[string]*int64{
		TopicPartitionsMin: &p.Partitions.Min, TopicPartitionsMax: &p.Partitions.Max,
		TopicReplicationMin: &p.Replication.Min, TopicReplicationMax: &p.Replication.Max,
		TopicRetentionMin: &p.RetentionMs.Min, TopicRetentionMax: &p.RetentionMs.Max,
	}
}

func (p *Policy) setPattern(pattern string) (err error) {
	if pattern == "" || len(pattern) > patternBytesMax {
		return fmt.Errorf("must have 1 to %d bytes", patternBytesMax)
	}
	if _, err := regexp.Compile(pattern); err != nil { // "a)(b" would compile inside a group
		return err
	}
	p.Pattern = pattern
	p.compiled, err = regexp.Compile("^(?:" + pattern + ")$")
	return err
}

func (p *Policy) validate() error {
	bounds := p.bounds()
	for _, pair := range [][2]string{
		{TopicPartitionsMin, TopicPartitionsMax}, {TopicReplicationMin, TopicReplicationMax}, {TopicRetentionMin, TopicRetentionMax},
	} {
		if low, high := *bounds[pair[0]], *bounds[pair[1]]; high > 0 && low > high {
			return fmt.Errorf("%s (%d) must not exceed %s (%d)", pair[0], low, pair[1], high)
		}
	}
	return nil
}

// Over returns the policy in which each rule of p replaces the same rule of base. A range is one
// rule, so that the result never has contradictory bounds.
func (p Policy) Over(base Policy) Policy {
	if p.compiled == nil {
		p.Pattern, p.compiled = base.Pattern, base.compiled
	}
	p.Partitions, p.Replication = cmp.Or(p.Partitions, base.Partitions), cmp.Or(p.Replication, base.Replication)
	p.RetentionMs = cmp.Or(p.RetentionMs, base.RetentionMs)
	return p
}

// CheckName returns the reason why the policy rejects a topic name, or nil.
func (p Policy) CheckName(name string) error {
	if p.compiled != nil && !p.compiled.MatchString(name) {
		return fmt.Errorf("the name must match %s", p.Pattern)
	}
	return nil
}

// CheckPartitions is like CheckName, for a topic's number of partitions.
func (p Policy) CheckPartitions(n int) error {
	return p.Partitions.check("the number of partitions", int64(n))
}

// CheckReplication is like CheckName, for a replication factor.
func (p Policy) CheckReplication(n int) error {
	return p.Replication.check("the replication factor", int64(n))
}

// CheckRetention is like CheckName, for retention.ms. A negative value is unlimited.
func (p Policy) CheckRetention(ms int64) error {
	switch {
	case ms >= 0:
		return p.RetentionMs.check("retention.ms", ms)
	case p.RetentionMs.Max > 0:
		return fmt.Errorf("retention.ms must be %s, but it is unlimited", p.RetentionMs)
	}
	return nil
}

func (r Range) check(what string, n int64) error {
	if n < r.Min || r.Max > 0 && n > r.Max {
		return fmt.Errorf("%s must be %s, but it is %d", what, r, n)
	}
	return nil
}

// String returns the range in words, such as "at least 3".
func (r Range) String() string {
	return r.Format(func(n int64) string { return strconv.FormatInt(n, 10) })
}

// Format is like String, but formats the bounds with number.
func (r Range) Format(number func(int64) string) string {
	switch {
	case r == Range{}:
		return "any"
	case r.Max == 0:
		return "at least " + number(r.Min)
	case r.Min == 0:
		return "at most " + number(r.Max)
	case r.Min == r.Max:
		return number(r.Min)
	}
	return "between " + number(r.Min) + " and " + number(r.Max)
}
