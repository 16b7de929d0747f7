package producers

import (
	"fmt"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/workload"
)

// DisruptEndings repeatedly waits until a producer ends a transaction. It then injects a fault into
// the transaction coordinator, the leader of one of the partitions, or the group coordinator.
func DisruptEndings(s *harness.Stage, endings <-chan workload.Ending) {
	for s.Next(s.Between(500*time.Millisecond, 5*time.Second)) {
		var ending workload.Ending
		select {
		case ending = <-endings:
		case <-s.Stop:
			return
		}
		n := s.World.Node(ending.Coordinator)
		switch draw := s.Rand.IntN(5); {
		case draw < 2 && len(ending.Leaders) > 0:
			n = s.World.Node(draws.OneOf(s.Rand, ending.Leaders...))
		case draw == 2:
			n = s.Leader(&actor.Topic{Spec: actor.TopicSpec{Name: kafka.OffsetsTopicName}}, 0)
		}
		if n == nil {
			continue
		}
		s.World.Trace("inject", fmt.Sprintf("transactions: %s, while %s ends", n.Host, ending.Txn))
		if s.FailingDisk != nil && *s.FailingDisk == n.ID {
			syncError := draws.Faults("disk-sync-error")[0]
			syncError.Strike(s.Injector.Site(syncError.Name, n))
		} else {
			s.DisruptSoon(n)
		}
	}
}

// moveSlowly reassigns the partitions of a topic. Half of the new replicas stall for seconds, so
// leaders and coordinators change during the move.
func moveSlowly(s *harness.Stage, topic *actor.Topic) {
	operator := operations.NewOperator(s.Env("move"), harness.OperatorWait)
	defer operator.Close()
	for s.Next(s.Between(3*time.Second, 12*time.Second)) {
		partition, replicas := s.Rand.Int32N(topic.Partitions()), s.AnyReplicas(int(topic.Spec.Replicas))
		s.World.Trace("inject", fmt.Sprintf("transactions: %s/%d moves to %v", topic.Spec.Name, partition, replicas))
		files := fmt.Sprintf("/%s-%d/", topic.Spec.Name, partition)
		release := s.World.Node(replicas[0]).Disk.Hang(func(name string) bool { return strings.Contains(name, files) })
		if s.Rand.IntN(2) == 0 {
			release()
		}
		if err := operator.Reassign(topic, partition, replicas); err != nil {
			s.World.Trace("operator", err.Error())
		}
		s.SleepAbout(2 * harness.AWhile)
		release()
	}
}
