package records

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
	"github.com/moldau/moldau/internal/java/regex"
)

// OffsetsTool returns kafka-get-offsets.
func OffsetsTool() tool.Tool {
	return tool.Tool{Name: "kafka-get-offsets", Class: "org.apache.kafka.tools.GetOffsetShell", Summary: "Print the offsets of partitions.", Run: runOffsets}
}

const timeValues = "-1 or latest / -2 or earliest / -3 or max-timestamp / -4 or earliest-local / -5 or latest-tiered / -6 or earliest-pending-upload"

func offsetsParser() options.Parser {
	return options.Parser{Options: []options.Option{
		tool.BootstrapServer(), tool.CommandConfig(),
		options.String("topic", "REGEX", "topics to select").Default(".*"),
		options.String("partitions", "N,...", "partitions to select"),
		options.String("topic-partitions", "REGEX:RANGE,...", "topics and partitions to select, as in a,b:1,c:0-3,d:5-; a range excludes its end"),
		options.String("time", "TIME", "a timestamp in milliseconds, or "+timeValues).Default("latest"),
		options.Flag("exclude-internal-topics", "omit internal topics"),
	}}
}

func runOffsets(c *tool.Call) error {
	if err := c.Parse(offsetsParser()); err != nil {
		if usage, ok := err.(*options.Error); ok {
			return options.Errorf("Error occurred: %s", usage.Message)
		}
		return err
	}
	_, seedsErr := tool.ParseSeeds(c.String("bootstrap-server"))
	if err := cmp.Or(c.Require("bootstrap-server"), options.Reject(seedsErr != nil, "Please provide valid host:port like host1:9091,host2:9092")); err != nil {
		return err
	}
	err := printOffsets(c)
	if tool.IsFinal(err) {
		return err
	}
	return tool.Failf("Error occurred: %s", tool.Sentence(err))
}

func printOffsets(c *tool.Call) error {
	rules, rulesErr := rulesOf(c)
	timestamp, timeErr := parseTime(c.String("time"))
	if err := cmp.Or(rulesErr, timeErr); err != nil {
		return err
	}
	client, err := c.Admin()
	if err != nil {
		return err
	}
	topics, err := client.ListTopics(!c.Has("exclude-internal-topics"))
	if err != nil {
		return err
	}
	partitions, err := selectPartitions(topics, rules)
	if err != nil {
		return err
	}
	if len(partitions) == 0 {
		return tool.Failf("Could not match any topic-partitions with the specified filters")
	}
	results := client.ListOffsets(partitions, timestamp)
	slices.SortFunc(partitions, func(a, b adminclient.Partition) int { return cmp.Compare(a.String(), b.String()) }) // t-10 precedes t-2, as in Kafka
	for _, p := range partitions {
		if r := results[p]; r.Err != nil {
			c.Warnf("Skip getting offsets for topic-partition %s due to error: %s", p, java.Describe(r.Err))
		} else if r.Value >= 0 {
			c.Printf("%s:%d:%d\n", p.Topic, p.Index, r.Value)
		}
	}
	return nil
}

func selectPartitions(topics []adminclient.Topic, rules []rule) (partitions []adminclient.Partition, err error) {
	for _, r := range rules {
		selected, err := regex.Select(topics, r.topics, func(t adminclient.Topic) string { return t.Name })
		if err != nil {
			return nil, err
		}
		for _, t := range selected {
			for _, p := range t.Partitions {
				if r.from <= int64(p.Index) && int64(p.Index) < r.to {
					partitions = append(partitions, p.Partition)
				}
			}
		}
	}
	return java.Distinct(partitions), nil
}

func parseTime(text string) (int64, error) {
	if i := slices.Index([]string{"latest", "earliest", "max-timestamp", "earliest-local", "latest-tiered", "earliest-pending-upload"}, text); i >= 0 {
		return int64(adminclient.Latest - i), nil
	}
	timestamp, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, tool.Failf("Malformed time argument %s. Please use %s, or a specified long format timestamp", text, timeValues)
	}
	return timestamp, nil
}

// rule selects the partitions of matching topics whose index is in the range [from, to).
type rule struct {
	topics   regex.Matcher
	from, to int64
}

func rulesOf(c *tool.Call) (rules []rule, err error) {
	if c.Has("topic-partitions") {
		if c.Has("topic", "partitions") {
			return nil, tool.Failf("--topic-partitions cannot be used with --topic or --partitions")
		}
		return parseRules(c.String("topic-partitions"))
	}
	topics, err := tool.TopicPattern(c.String("topic"))
	if err != nil || c.String("partitions") == "" {
		return []rule{{topics, 0, math.MaxInt32}}, err
	}
	indexes, err := java.ParseInts(c.String("partitions"), ",")
	if err != nil {
		return nil, fmt.Errorf("--partitions expects a comma separated list of numeric partition ids, but received: %s", c.String("partitions"))
	}
	for _, index := range indexes {
		rules = append(rules, rule{topics, int64(index), int64(index) + 1})
	}
	return rules, nil
}

func parseRules(text string) (rules []rule, err error) {
	syntax := regexp.MustCompile(`^([^:]*)(?::(?:([0-9]{0,10})|([0-9]{0,10})-([0-9]{0,10})))?$`)
	for _, spec := range java.Split(text, ",") {
		m := syntax.FindStringSubmatch(spec)
		if m == nil {
			return nil, tool.Failf("Invalid rule specification: %s", spec)
		}
		r := rule{to: math.MaxInt32}
		if r.topics, err = tool.TopicPattern(cmp.Or(m[1], ".*")); err != nil {
			return nil, err
		}
		r.from, _ = strconv.ParseInt(cmp.Or(m[2], m[3], "0"), 10, 64)
		if m[2] != "" {
			r.to = r.from + 1
		} else if m[4] != "" {
			r.to, _ = strconv.ParseInt(m[4], 10, 64)
		}
		rules = append(rules, r)
	}
	return rules, nil
}
