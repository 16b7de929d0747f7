// Package reassign implements kafka-reassign-partitions, which moves replicas.
package reassign

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// Tool returns kafka-reassign-partitions.
func Tool() tool.Tool {
	return tool.Tool{
		Name: "kafka-reassign-partitions", Class: "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
		Summary: "Move replicas between brokers and log directories.", Run: run,
	}
}

func parser() options.Parser {
	return options.Parser{Options: []options.Option{
		tool.BootstrapServer(), tool.BootstrapController(), tool.CommandConfig(),
		options.Flag("generate", "propose a plan for the given topics and brokers"),
		options.Flag("execute", "start the reassignments of a plan"),
		options.Flag("verify", "show the progress of a plan, and remove the throttles when it is complete"),
		options.Flag("cancel", "cancel the reassignments of a plan"),
		options.Flag("list", "list the reassignments in progress"),
		options.String("reassignment-json-file", "FILE", `plan: {"partitions": [{"topic": "t", "partition": 0, "replicas": [1, 2], "log_dirs": ["any", "any"]}]}`),
		options.String("topics-to-move-json-file", "FILE", `topics for --generate: {"topics": [{"topic": "t"}]}`),
		options.String("broker-list", "ID,...", "brokers for --generate"),
		options.Flag("disable-rack-aware", "ignore racks in --generate"),
		options.Flag("additional", "start the plan although other reassignments are in progress"),
		options.Flag("disallow-replication-factor-change", "reject a plan that changes the number of replicas"),
		options.Flag("preserve-throttles", "do not remove the throttles"),
		options.Long("throttle", "BYTES", "bytes per second for moves between brokers").Default("-1"),
		options.Long("replica-alter-log-dirs-throttle", "BYTES", "bytes per second for moves between log directories").Default("-1"),
		options.Long("timeout", "MS", "maximum time until moves between log directories start").Default("10000"),
	}}
}

// action is an option that selects what the tool does, with its required and permitted options.
type action struct {
	name                string
	run                 func(*session) error
	required, permitted []string
}

func actions() []action {
	plan := []string{"reassignment-json-file"}
	return []action{
		{"generate", (*session).generate, []string{"topics-to-move-json-file", "broker-list"}, []string{"disable-rack-aware"}},
		{"execute", (*session).execute, plan, []string{"additional", "throttle", "replica-alter-log-dirs-throttle", "timeout", "disallow-replication-factor-change"}},
		{"verify", (*session).verify, plan, []string{"preserve-throttles"}},
		{"cancel", (*session).cancel, plan, []string{"bootstrap-controller", "preserve-throttles", "timeout"}},
		{"list", (*session).list, nil, []string{"bootstrap-controller"}},
	}
}

type session struct {
	*tool.Call
	client *adminclient.Client
}

// terse is an error that the tool prints without a prefix.
type terse string

func (e terse) Error() string { return string(e) }

func run(c *tool.Call) error {
	if err := c.Parse(parser()); err != nil {
		return err
	}
	chosen := slices.DeleteFunc(actions(), func(a action) bool { return !c.Has(a.name) })
	if len(chosen) != 1 {
		return options.Errorf("Command must include exactly one action: --generate, --execute, --verify, --cancel, --list")
	}
	a := chosen[0]
	err := cmp.Or(
		options.Reject(c.Count("bootstrap-server", "bootstrap-controller") == 2, "Please don't specify both --bootstrap-server and --bootstrap-controller"),
		options.Reject(!c.Has("bootstrap-server", "bootstrap-controller"), "Please specify either --bootstrap-server or --bootstrap-controller"),
		c.Require(a.required...),
	)
	allowed := slices.Concat([]string{a.name, "bootstrap-server", "command-config"}, a.required, a.permitted)
	for _, option := range c.Order {
		err = cmp.Or(err, options.Reject(!slices.Contains(allowed, option), `Option "[%s]" can't be used with action "[%s]"`, option, a.name))
	}
	if err != nil {
		return err
	}
	client, err := c.Admin()
	if err == nil {
		err = a.run(&session{c, client})
	}
	if _, ok := err.(terse); ok {
		return c.Report("", err)
	}
	if _, fromBroker := err.(*adminclient.Error); fromBroker {
		err = java.Future(err)
	}
	return c.Report("Error: ", err)
}

// plural returns the suffix of a noun for n items.
func plural(n int) string {
	if n == 1 {
		return ""
	}
	return "s"
}

func (s *session) list() error {
	active, err := s.client.Reassignments()
	if err != nil {
		return err
	}
	if len(active) == 0 {
		s.Println("No partition reassignments found.")
		return nil
	}
	s.Println("Current partition reassignments:")
	for _, p := range adminclient.Sorted(active) {
		line := fmt.Sprintf("%s: replicas: %s.", p, java.Join(active[p].Replicas, ","))
		if adding := active[p].Adding; len(adding) > 0 {
			line += " adding: " + java.Join(adding, ",") + "."
		}
		if removing := active[p].Removing; len(removing) > 0 {
			line += " removing: " + java.Join(removing, ",") + "."
		}
		s.Println(line)
	}
	return nil
}

// replicasOf returns the replicas of all partitions of the topics.
func (s *session) replicasOf(names []string) (assignment, error) {
	topics, err := s.client.Topics(names)
	current := assignment{}
	for _, t := range topics {
		if adminclient.Is(t.Err, kerr.UnknownTopicOrPartition) {
			t.Err = &adminclient.Error{Code: kerr.UnknownTopicOrPartition, Message: "Topic " + t.Name + " not found."}
		}
		err = cmp.Or(err, t.Err)
		for _, p := range t.Partitions {
			current[p.Partition] = p.Replicas
		}
	}
	return current, err
}

// currentOf returns the replicas of the plan's partitions, after checking the plan against the cluster.
func (s *session) currentOf(p plan) (assignment, error) {
	cluster, err := s.client.Cluster()
	if err != nil {
		return nil, err
	}
	for _, id := range java.Ints(p.brokers()) {
		if !cluster.Has(id) {
			return nil, tool.Failf("Unknown broker id %d", id)
		}
	}
	all, err := s.replicasOf(adminclient.TopicsOf(p.partitions))
	current := assignment{}
	var unknown []adminclient.Partition
	for _, partition := range p.partitions {
		if current[partition] = all[partition]; all[partition] == nil {
			unknown = append(unknown, partition)
		}
	}
	if err == nil && unknown != nil {
		err = &adminclient.Error{Code: kerr.UnknownTopicOrPartition, Message: "Unable to find partition: " + java.Join(java.Partitions(unknown), ", ")}
	}
	return current, err
}

func (s *session) execute() error {
	p, err := readPlan(s.String("reassignment-json-file"))
	if err := cmp.Or(err, p.validate()); err != nil {
		return err
	}
	active, err := s.client.Reassignments()
	if err != nil {
		return err
	}
	if len(active) > 0 && !s.Has("additional") {
		return terse("Cannot execute because there is an existing partition assignment.  Use --additional to override this and create a new partition assignment " +
			"in addition to the existing one. The --additional flag can also be used to change the throttle by resubmitting the current reassignment.")
	}
	current, err := s.currentOf(p)
	if err != nil {
		return err
	}
	rollback, err := s.formatCurrent(current)
	if err != nil {
		return err
	}
	s.Printf("Current partition replica assignment\n\n%s\n\nSave this to use as the --reassignment-json-file option during rollback\n", rollback)
	if err := s.throttle(p, current, active); err != nil {
		return err
	}
	if failures := s.alter(p.replicas); failures != nil {
		return terse("Error reassigning partition(s):\n" + strings.Join(failures, "\n"))
	}
	s.Printf("Successfully started partition reassignment%s for %s\n", plural(len(p.replicas)), java.Join(adminclient.Sorted(p.replicas), ","))
	return s.moveReplicas(p.dirs)
}

// alter starts reassignments, or cancels those whose replicas are nil. It returns a line for each
// partition that failed.
func (s *session) alter(targets assignment) (failures []string) {
	partitions := adminclient.Sorted(targets)
	req := &kmsg.AlterPartitionAssignmentsRequest{AllowReplicationFactorChange: !s.Has("disallow-replication-factor-change")}
	for topic, indexes := range adminclient.ByTopic(partitions) {
		t := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: topic}
		for _, p := range adminclient.Expand(topic, indexes) {
			t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: p.Index, Replicas: targets[p]})
		}
		req.Topics = append(req.Topics, t)
	}
	results := map[adminclient.Partition]error{}
	resp, err := adminclient.Send[*kmsg.AlterPartitionAssignmentsResponse](s.client, adminclient.Controller(), adminclient.AtLeastIf(!req.AllowReplicationFactorChange, 1, req))
	if err == nil {
		err = adminclient.CodeError(resp.ErrorCode, resp.ErrorMessage)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				results[adminclient.Partition{Topic: t.Topic, Index: p.Partition}] = adminclient.CodeError(p.ErrorCode, p.ErrorMessage)
			}
		}
	}
	for _, p := range partitions {
		if err := cmp.Or(err, results[p]); err != nil {
			failures = append(failures, fmt.Sprintf("%s: %v", p, err))
		}
	}
	return failures
}

func (s *session) verify() error {
	p, err := readPlan(s.String("reassignment-json-file"))
	if err != nil {
		return err
	}
	active, err := s.client.Reassignments()
	if err != nil {
		return err
	}
	current, err := s.replicasOf(adminclient.TopicsOf(p.partitions))
	if err != nil && !adminclient.Is(err, kerr.UnknownTopicOrPartition) {
		return err
	}
	s.Println("Status of partition reassignment:")
	for _, partition := range adminclient.Sorted(p.replicas) {
		if _, moving := active[partition]; moving {
			s.Printf("Reassignment of partition %s is still in progress.\n", partition)
		} else if slices.Equal(current[partition], p.replicas[partition]) {
			s.Printf("Reassignment of partition %s is completed.\n", partition)
		} else {
			s.Printf("There is no active reassignment of partition %s, but replica set is %s rather than %s.\n", partition, java.Join(current[partition], ","), java.Join(p.replicas[partition], ","))
		}
	}
	moving, err := s.verifyMoves(p.dirs)
	if err != nil || moving || len(active) > 0 {
		return err
	}
	return s.clearThrottles(p)
}

func (s *session) cancel() error {
	p, err := readPlan(s.String("reassignment-json-file"))
	if err != nil {
		return err
	}
	active, err := s.client.Reassignments()
	if err != nil {
		return err
	}
	canceled := assignment{}
	for _, partition := range p.partitions {
		if r := active[partition]; len(r.Adding)+len(r.Removing) > 0 {
			canceled[partition] = nil
		}
	}
	if len(canceled) == 0 {
		s.Println("None of the specified partition reassignments are active.")
	} else if failures := s.alter(canceled); failures != nil {
		return terse(fmt.Sprintf("Error cancelling partition reassignment%s for:\n%s", plural(len(failures)), strings.Join(failures, "\n")))
	} else {
		s.Printf("Successfully cancelled partition reassignment%s for: %s\n", plural(len(canceled)), java.Join(adminclient.Sorted(canceled), ","))
	}
	if err := s.cancelMoves(p.dirs); err != nil {
		return err
	}
	return s.clearThrottles(p)
}
