package reassign

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// The properties of brokers and topics that limit the rate of moves.
const (
	leaderRate       = "leader.replication.throttled.rate"
	followerRate     = "follower.replication.throttled.rate"
	logDirRate       = "replica.alter.log.dirs.io.max.bytes.per.second"
	leaderReplicas   = "leader.replication.throttled.replicas"
	followerReplicas = "follower.replication.throttled.replicas"
)

// move holds the brokers that have a partition, and the brokers that copy it.
type move struct{ sources, destinations []int32 }

func without(ids, removed []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(removed, id) })
}

// movesOf returns the moves of a plan together with those that are already in progress.
func movesOf(p plan, current assignment, active map[adminclient.Partition]adminclient.Reassignment) map[adminclient.Partition]move {
	moves := map[adminclient.Partition]move{}
	for _, partition := range adminclient.Sorted(active) {
		r := active[partition]
		moves[partition] = move{without(r.Replicas, r.Adding), r.Adding}
	}
	for _, partition := range p.partitions {
		m, moving := moves[partition]
		if !moving {
			m.sources = current[partition]
		}
		moves[partition] = move{m.sources, without(p.replicas[partition], m.sources)}
	}
	return moves
}

// throttle sets the throttles that the options request.
func (s *session) throttle(p plan, current assignment, active map[adminclient.Partition]adminclient.Reassignment) error {
	rate, dirRate := s.Long("throttle"), s.Long("replica-alter-log-dirs-throttle")
	if rate >= 0 || dirRate >= 0 {
		s.Println("Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is removed.")
	}
	if rate >= 0 {
		if err := s.throttleMoves(movesOf(p, current, active), fmt.Sprint(rate)); err != nil {
			return err
		}
		s.Printf("The inter-broker throttle limit was set to %d B/s\n", rate)
	}
	if dirRate < 0 {
		return nil
	}
	var brokers []int32
	for _, r := range sortedReplicas(p.dirs) {
		brokers = append(brokers, r.broker)
	}
	err := s.alterBrokers(brokers, adminclient.SetConfig(logDirRate, fmt.Sprint(dirRate)))
	if err == nil {
		s.Printf("The replica-alter-dir throttle limit was set to %d B/s\n", dirRate)
	}
	return err
}

func (s *session) throttleMoves(moves map[adminclient.Partition]move, rate string) error {
	var brokers []int32
	for topic, indexes := range adminclient.ByTopic(adminclient.Sorted(moves)) {
		var leaders, followers []string
		for _, p := range adminclient.Expand(topic, indexes) {
			for _, id := range moves[p].sources {
				leaders, brokers = append(leaders, fmt.Sprintf("%d:%d", p.Index, id)), append(brokers, id)
			}
			for _, id := range moves[p].destinations {
				followers, brokers = append(followers, fmt.Sprintf("%d:%d", p.Index, id)), append(brokers, id)
			}
		}
		slices.Sort(leaders)
		slices.Sort(followers)
		err := s.client.AlterConfigs(kmsg.ConfigResourceTypeTopic, topic,
			adminclient.SetConfig(leaderReplicas, strings.Join(leaders, ",")), adminclient.SetConfig(followerReplicas, strings.Join(followers, ",")))
		if err != nil {
			return err
		}
	}
	return s.alterBrokers(brokers, adminclient.SetConfig(leaderRate, rate), adminclient.SetConfig(followerRate, rate))
}

// alterBrokers changes properties of brokers. It skips a broker that is offline, because a plan that
// replaces such a broker must not fail.
func (s *session) alterBrokers(ids []int32, changes ...adminclient.ConfigChange) error {
	cluster, err := s.client.Cluster()
	if err != nil {
		return err
	}
	for _, id := range java.Distinct(ids) {
		if !cluster.Has(id) && !s.Has("bootstrap-controller") {
			s.Warnf("WARN broker %d is offline or does not exist, so its throttles are unchanged", id)
		} else if err := s.client.AlterConfigs(kmsg.ConfigResourceTypeBroker, fmt.Sprint(id), changes...); err != nil {
			return err
		}
	}
	return nil
}

// clearThrottles removes the throttles from all brokers and from the topics of a plan.
func (s *session) clearThrottles(p plan) error {
	cluster, err := s.client.Cluster()
	if err != nil || s.Has("preserve-throttles") {
		return err
	}
	brokers := java.Ints(append(cluster.IDs(), p.brokers()...))
	s.Printf("Clearing broker-level throttles on broker%s %s\n", plural(len(brokers)), java.Join(brokers, ","))
	if err := s.alterBrokers(brokers, adminclient.DeleteConfig(leaderRate), adminclient.DeleteConfig(followerRate), adminclient.DeleteConfig(logDirRate)); err != nil {
		return err
	}
	var topics []string
	for _, partition := range p.partitions {
		topics = append(topics, partition.Topic)
	}
	topics = java.Strings(topics)
	s.Printf("Clearing topic-level throttles on topic%s %s\n", plural(len(topics)), strings.Join(topics, ","))
	var first error
	for _, topic := range topics { // a deleted topic must not leave the others throttled
		first = cmp.Or(first, s.client.AlterConfigs(kmsg.ConfigResourceTypeTopic, topic, adminclient.DeleteConfig(leaderReplicas), adminclient.DeleteConfig(followerReplicas)))
	}
	return first
}
