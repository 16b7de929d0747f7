package groups

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// ApplicationResetTool returns kafka-streams-application-reset.
func ApplicationResetTool() tool.Tool {
	return tool.Tool{
		Name: "kafka-streams-application-reset", Class: "org.apache.kafka.tools.StreamsResetter",
		Summary: "Reset the input offsets of a stopped streams application, and delete its internal topics.", Run: runApplicationReset,
	}
}

func runApplicationReset(c *tool.Call) error {
	err := c.Parse(options.Parser{Options: append([]options.Option{
		tool.BootstrapServer().Default("localhost:9092"), tool.CommandConfig(),
		options.String("config-file", "FILE", "deprecated name of --command-config"),
		options.String("application-id", "ID", "application.id of the application").Required(),
		options.String("input-topics", "TOPIC,...", "topics whose offsets are reset, by default to the earliest").Split(),
		options.String("intermediate-topics", "TOPIC,...", "topics whose offsets are set to the end; deprecated").Split(),
		options.String("internal-topics", "TOPIC,...", "delete only these internal topics").Split(),
		options.Flag("force", "remove the remaining members from the group"),
		options.Flag("dry-run", "print the changes without applying them"),
	}, scenarioOptions()...)})
	if err != nil {
		return err
	}
	if err := cmp.Or(c.AtMostOne(scenarios()...), c.Exclude("config-file", "command-config")); err != nil {
		return err
	}
	if c.Has("config-file") {
		c.Deprecated("config-file")
	}
	properties, err := tool.LoadProperties(cmp.Or(c.String("config-file"), c.String("command-config")))
	if err == nil {
		r := resetter{session: session{Call: c}, id: c.String("application-id"), properties: properties}
		err = r.run()
	}
	if tool.IsFinal(err) {
		return err
	}
	return tool.Failf("ERROR: %s", tool.Sentence(err))
}

// resetter resets one application.
type resetter struct {
	session
	id         string
	properties tool.Properties
	topics     []string // all topics of the cluster, except for Kafka's internal topics
}

func (r *resetter) run() (err error) {
	if r.client, err = r.AdminWith(r.properties); err != nil {
		return err
	}
	if err := r.requireStopped(); err != nil {
		return err
	}
	topics, err := r.client.ListTopics(false)
	if err != nil {
		return err
	}
	r.topics = java.Strings(adminclient.Names(topics))
	if r.Has("dry-run") {
		r.Println("----Dry run displays the actions which will be performed when running Streams Reset Tool----")
	}
	complete, err := r.resetOffsets()
	if err == nil {
		err = r.deleteInternalTopics()
	}
	if err == nil && !complete {
		return tool.Exit(1)
	}
	return err
}

// requireStopped fails if the application has members, unless --force removes them.
func (r *resetter) requireStopped() error {
	group, err := r.client.ConsumerGroup(r.id)
	if adminclient.Is(err, kerr.GroupIDNotFound) {
		if g, _ := r.streamsGroup(r.id); len(g.Members) > 0 {
			return fmt.Errorf("streams group '%s' is still active: stop all instances of the application first", r.id)
		}
		return nil
	}
	if err != nil || len(group.Members) == 0 {
		return err
	}
	if !r.Has("force") {
		var ids []string
		for _, m := range group.Members {
			ids = append(ids, m.ID)
		}
		return tool.Failf("Consumer group '%s' is still active and has following members: %s. Make sure to stop all running application instances "+
			"before running the reset tool. You can use option '--force' to remove active members from the group.", r.id, java.List(ids))
	}
	r.Printf("Force deleting all active members in the group: %s\n", r.id)
	if r.Has("dry-run") {
		return nil
	}
	return r.client.RemoveMembers(r.id, group.Members)
}

// existing returns those topics that exist, and prints the others.
func (r *resetter) existing(topics []string, kind, prefix string) []string {
	found := slices.DeleteFunc(slices.Clone(topics), func(t string) bool { return !slices.Contains(r.topics, t) })
	if len(found) < len(topics) {
		r.Printf("Following %s topics are not found, skipping them\n", kind)
	}
	for _, topic := range topics {
		if !slices.Contains(found, topic) {
			r.Println(prefix + topic)
		}
	}
	return found
}

// resetOffsets resets the offsets of the given topics. It reports whether all of them exist.
func (r *resetter) resetOffsets() (complete bool, err error) {
	inputs, intermediates := r.Strings("input-topics"), r.Strings("intermediate-topics")
	if r.Has("intermediate-topics") {
		r.Println("WARN: `--intermediate-topics` is deprecated and will be removed in a future release")
	}
	if len(inputs)+len(intermediates) == 0 {
		r.Println("No input or intermediate topics specified. Skipping seek.")
		return true, nil
	}
	if len(inputs) > 0 {
		r.Println("Reset-offsets for input topics " + java.List(inputs))
	}
	if len(intermediates) > 0 {
		r.Println("Seek-to-end for intermediate topics " + java.List(intermediates))
	}
	found := slices.Concat(r.existing(inputs, "input", "Topic: "), r.existing(intermediates, "intermediate", "Topic:"))
	states, err := r.client.States(found)
	if err != nil || len(found) == 0 {
		return false, err
	}
	isInput := func(p adminclient.Partition) bool { return slices.Contains(inputs, p.Topic) }
	others := java.Partitions(slices.DeleteFunc(adminclient.Sorted(states), isInput))
	targets, err := r.inputTargets(java.Partitions(slices.DeleteFunc(adminclient.Sorted(states), func(p adminclient.Partition) bool { return !isInput(p) })))
	if err != nil {
		return false, err
	}
	if len(others) > 0 {
		r.Printf("Following intermediate topics offsets will be reset to end (for consumer group %s)\n", r.id)
	}
	for _, p := range others {
		r.Println("Topic: " + p.Topic)
	}
	ends, err := r.client.Offsets(others, adminclient.Latest)
	if maps.Copy(ends, targets); err == nil && !r.Has("dry-run") {
		err = r.client.CommitOffsets(r.id, ends)
	}
	if err == nil {
		r.Println("Done.")
	}
	return len(found) == len(inputs)+len(intermediates), err
}

// inputTargets computes and prints the new offsets of the input partitions.
func (r *resetter) inputTargets(partitions []adminclient.Partition) (targets offsets, err error) {
	if len(partitions) == 0 {
		return nil, nil
	}
	r.Printf("Following input topics offsets will be reset to (for consumer group %s)\n", r.id)
	switch {
	case r.Has("to-datetime", "by-duration"):
		targets, err = offsetsAtTime(r.Call, r.client, partitions, "Partition %d from topic %s is empty, without a committed record. Falling back to latest known offset.\n")
	case r.Has("to-offset", "shift-by", "from-file"):
		targets, err = r.explicitTargets(partitions)
	case r.Has("to-latest"):
		targets, err = r.client.Offsets(partitions, adminclient.Latest)
	default:
		targets, err = r.client.Offsets(partitions, adminclient.Earliest)
	}
	if err != nil {
		return nil, err
	}
	for _, p := range partitions {
		r.Printf("Topic: %s Partition: %d Offset: %d\n", p.Topic, p.Index, targets[p])
	}
	return targets, nil
}

// explicitTargets returns the offsets of --to-offset, --shift-by or --from-file, within the logs.
func (r *resetter) explicitTargets(partitions []adminclient.Partition) (offsets, error) {
	starts, ends, err := bounds(r.client, partitions)
	var committed committedOffsets
	var planned map[string]offsets
	if err == nil && r.Has("shift-by") {
		committed, err = r.client.CommittedOffsets(r.id)
	} else if err == nil && r.Has("from-file") {
		planned, err = readPlan(r.String("from-file"), []string{r.id})
	}
	if err != nil {
		return nil, err
	}
	targets := offsets{}
	for _, p := range java.Order(partitions, len(partitions), java.PartitionHash) {
		target, inPlan := planned[r.id][p]
		current, isCommitted := committed[p]
		switch {
		case r.Has("to-offset"):
			target = r.Long("to-offset")
		case r.Has("from-file") && !inPlan:
			return nil, fmt.Errorf("%s has no offset for %s", r.String("from-file"), p)
		case r.Has("from-file"):
		case isCommitted:
			target = shift(current.Offset, r.Long("shift-by"))
		case strings.EqualFold(r.properties["auto.offset.reset"], "earliest"):
			target = shift(starts[p], r.Long("shift-by"))
		default:
			target = shift(ends[p], r.Long("shift-by"))
		}
		if target >= ends[p] {
			r.Printf("New offset (%d) is higher than latest offset. Value will be set to %d\n", target, ends[p])
		} else if target <= starts[p] {
			r.Printf("New offset (%d) is lower than earliest offset. Value will be set to %d\n", target, starts[p])
		}
		targets[p] = min(max(target, starts[p]), ends[p])
	}
	return targets, nil
}

func (r *resetter) deleteInternalTopics() error {
	own := slices.Concat(r.Strings("input-topics"), r.Strings("intermediate-topics"))
	inferred := slices.DeleteFunc(r.topics, func(t string) bool { return slices.Contains(own, t) || !isInternalTopic(t, r.id) })
	topics, how := r.Strings("internal-topics"), "specified"
	if slices.ContainsFunc(topics, func(t string) bool { return !slices.Contains(inferred, t) }) {
		return tool.Failf("Invalid topic specified in the --internal-topics option. Ensure that the topics specified are all internal topics. " +
			"Do a dry run without the --internal-topics option to see the list of all internal topics that can be deleted.")
	}
	if len(topics) == 0 {
		topics, how = inferred, "inferred"
	}
	r.Printf("Deleting %s internal topics %s\n", how, java.List(topics))
	if !r.Has("dry-run") {
		if err := r.client.DeleteTopics(java.Distinct(topics)); err != nil {
			return err
		}
	}
	r.Println("Done.")
	return nil
}
