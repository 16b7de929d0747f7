package reassign

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

func (s *session) generate() error {
	ids, err := java.ParseInts(s.String("broker-list"), ",")
	if err != nil {
		return err
	}
	if twice := java.Duplicates(ids); twice != nil {
		return tool.Failf("Broker list contains duplicate entries: %s", java.List(java.Ints(twice)))
	}
	topics, err := readTopics(s.String("topics-to-move-json-file"))
	if err != nil {
		return err
	}
	current, err := s.replicasOf(topics)
	if err != nil {
		return err
	}
	brokers, err := s.candidates(ids)
	if err != nil {
		return err
	}
	proposed, err := place(current, brokers, rand.New(rand.NewPCG(rand.Uint64(), 0)))
	if err != nil {
		return err
	}
	text, err := s.formatCurrent(current)
	if err == nil {
		s.Printf("Current partition replica assignment\n%s\n\nProposed partition reassignment configuration\n%s\n", text, format(proposed, nil))
	}
	return err
}

func readTopics(path string) (topics []string, err error) {
	file, err := tool.ReadJSON(path)
	if err != nil {
		return nil, err
	}
	if file.CheckVersion(); file.Has("topics") {
		for _, item := range file.Field("topics").List() {
			topics = append(topics, item.Field("topic").Text())
		}
	}
	if twice := java.Duplicates(topics); twice != nil && file.Err() == nil {
		return nil, tool.Failf("List of topics to reassign contains duplicate entries: %s", java.List(java.Strings(twice)))
	}
	return topics, file.Err()
}

// candidate is a broker that can receive replicas, with the load that the plan has given it.
type candidate struct {
	id                int32
	rack              string
	leaders, replicas int
}

// candidates returns those of the brokers that are online.
func (s *session) candidates(ids []int32) (brokers []*candidate, err error) {
	cluster, err := s.client.Cluster()
	if err != nil {
		return nil, err
	}
	inRacks := 0
	for _, node := range cluster.Nodes {
		if !slices.Contains(ids, node.ID) {
			continue
		}
		b := &candidate{id: node.ID}
		if node.Rack != nil && !s.Has("disable-rack-aware") {
			b.rack = *node.Rack
			inRacks++
		}
		brokers = append(brokers, b)
	}
	if inRacks != 0 && inRacks != len(brokers) {
		return nil, tool.Failf("Not all brokers have rack information. Add --disable-rack-aware in command line to make replica assignment without rack information.")
	}
	for _, id := range ids {
		if !cluster.Has(id) {
			s.Warnf("WARN broker %d is offline or does not exist, so it receives no replicas", id)
		}
	}
	return brokers, nil
}

// place gives each partition as many replicas as it has. It spreads the replicas of a partition over
// the racks, and then balances the leaders and the replicas of the brokers. Ties are broken randomly.
func place(current assignment, brokers []*candidate, random *rand.Rand) (assignment, error) {
	proposed := assignment{}
	for _, p := range adminclient.Sorted(current) {
		if len(brokers) == 0 {
			return nil, tool.Failf("All brokers are currently fenced, or have all their log directories cordoned.")
		}
		if len(current[p]) > len(brokers) {
			return nil, tool.Failf("The target replication factor of %d cannot be reached because only %d broker(s) are registered or some brokers have all their log directories cordoned.", len(current[p]), len(brokers))
		}
		free, inRack := slices.Clone(brokers), map[string]int{}
		random.Shuffle(len(free), func(i, j int) { free[i], free[j] = free[j], free[i] })
		for i := range current[p] {
			chosen := slices.MinFunc(free, func(a, b *candidate) int {
				if i == 0 {
					return cmp.Or(cmp.Compare(a.leaders, b.leaders), cmp.Compare(a.replicas, b.replicas))
				}
				// Among equals, the broker with fewer leaders will get its next replica as a leader.
				return cmp.Or(cmp.Compare(inRack[a.rack], inRack[b.rack]), cmp.Compare(a.replicas, b.replicas), cmp.Compare(b.leaders, a.leaders))
			})
			if i == 0 {
				chosen.leaders++
			}
			chosen.replicas++
			inRack[chosen.rack]++
			proposed[p] = append(proposed[p], chosen.id)
			free = slices.DeleteFunc(free, func(b *candidate) bool { return b == chosen })
		}
	}
	return proposed, nil
}
