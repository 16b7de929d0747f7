package reassign

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// moveBackoff is the delay before a move is requested again for a replica that does not exist yet.
const moveBackoff = 100 * time.Millisecond

// replica is a partition on one broker.
type replica struct {
	partition adminclient.Partition
	broker    int32
}

func (r replica) String() string { return fmt.Sprintf("%s-%d", r.partition, r.broker) }

func (r replica) compare(o replica) int {
	return cmp.Or(cmp.Compare(r.broker, o.broker), r.partition.Compare(o.partition))
}

func sortedReplicas(dirs map[replica]string) []replica {
	return slices.SortedFunc(maps.Keys(dirs), replica.compare)
}

// location holds the log directory of a replica, and the directory to which it is moving, if any.
type location struct{ current, future string }

// locate returns the log directories of those replicas whose brokers are online.
func (s *session) locate(replicas []replica) (map[replica]location, error) {
	cluster, err := s.client.Cluster()
	if err != nil {
		return nil, err
	}
	byBroker := map[int32][]adminclient.Partition{}
	for _, r := range replicas {
		byBroker[r.broker] = append(byBroker[r.broker], r.partition)
	}
	found := map[replica]location{}
	for _, broker := range cluster.IDs() {
		req := &kmsg.DescribeLogDirsRequest{}
		for topic, indexes := range adminclient.ByTopic(byBroker[broker]) {
			req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: topic, Partitions: indexes})
		}
		if req.Topics == nil {
			continue
		}
		resp, err := adminclient.Send[*kmsg.DescribeLogDirsResponse](s.client, adminclient.To(broker), req)
		if err != nil {
			return nil, err
		}
		if err := adminclient.CodeError(resp.ErrorCode, nil); err != nil {
			return nil, err
		}
		for _, dir := range resp.Dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					r := replica{adminclient.Partition{Topic: t.Topic, Index: p.Partition}, broker}
					if p.IsFuture {
						found[r] = location{found[r].current, dir.Dir}
					} else {
						found[r] = location{dir.Dir, found[r].future}
					}
				}
			}
		}
	}
	return found, nil
}

// moveReplicas starts moves between log directories. It waits for replicas that a reassignment has
// not created yet.
func (s *session) moveReplicas(dirs map[replica]string) error {
	pending := sortedReplicas(dirs)
	for deadline := time.Now().Add(time.Duration(s.Long("timeout")) * time.Millisecond); ; time.Sleep(moveBackoff) { // a broker creates a new replica asynchronously
		var waiting []replica
		for _, r := range pending {
			err := s.client.Change(adminclient.To(r.broker), &kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
				{Dir: dirs[r], Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: r.partition.Topic, Partitions: []int32{r.partition.Index}}}},
			}})
			switch {
			case err == nil:
				s.Printf("Successfully started moving log directory to %s for replica %s with broker %d \n", dirs[r], r.partition, r.broker)
			case adminclient.Is(err, kerr.ReplicaNotAvailable):
				waiting = append(waiting, r)
			default:
				s.Warnf("ERROR cannot move replica %s to %s: %s", r, dirs[r], java.Describe(err))
				return tool.Failf("Failed to alter dir for %s", r)
			}
		}
		if pending = waiting; len(pending) == 0 {
			return nil
		}
		if time.Now().After(deadline) {
			return terse(fmt.Sprintf("Timed out before log directory move%s could be started for: %s", plural(len(pending)), java.Join(pending, ",")))
		}
	}
}

// verifyMoves prints the state of each move, and reports whether one of them is incomplete.
func (s *session) verifyMoves(dirs map[replica]string) (incomplete bool, err error) {
	replicas := sortedReplicas(dirs)
	found, err := s.locate(replicas)
	if err != nil {
		return false, err
	}
	var lines []string
	for _, r := range replicas {
		at, line := found[r], ""
		switch {
		case at.current == "":
			line = fmt.Sprintf("Partition %s is not found in any live log dir on broker %d. There is likely an offline log directory on the broker.", r.partition, r.broker)
		case at.future == dirs[r]:
			line = fmt.Sprintf("Reassignment of replica %s is still in progress.", r)
		case at.future != "":
			line = fmt.Sprintf("Partition %s on broker %d is being moved to log dir %s instead of %s.", r.partition, r.broker, at.future, dirs[r])
		case at.current == dirs[r]:
			line = fmt.Sprintf("Reassignment of replica %s completed successfully.", r)
		default:
			line = fmt.Sprintf("Partition %s on broker %d is not being moved from log dir %s to %s.", r.partition, r.broker, at.current, dirs[r])
		}
		lines, incomplete = append(lines, line), incomplete || at.current == "" || at.future != ""
	}
	s.Println(strings.Join(lines, "\n"))
	return incomplete, nil
}

// cancelMoves moves each replica that is changing its directory back to its current directory.
func (s *session) cancelMoves(dirs map[replica]string) error {
	replicas := sortedReplicas(dirs)
	found, err := s.locate(replicas)
	if err != nil {
		return err
	}
	back := map[replica]string{}
	for _, r := range replicas {
		if at := found[r]; at.current != "" && at.future != "" {
			back[r] = at.current
		}
	}
	if len(back) == 0 {
		s.Printf("None of the specified partition moves are active.") // Kafka prints no line break
	}
	return s.moveReplicas(back)
}
