package mixed

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// This file has the conditions for replacing Kafka's controllers under Moldau brokers (ADR 0171).

// HasMoldauBroker reports whether a Moldau broker is registered in Kafka's metadata.
func HasMoldauBroker(img *metaimage.Image) bool {
	for _, b := range img.Brokers() {
		if !IsKafka(b) {
			return true
		}
	}
	return false
}

// SwitchProblems returns the reasons why the controllers of a mixed cluster cannot be replaced.
func SwitchProblems(img *metaimage.Image) (problems []string) {
	for id, b := range img.Brokers() {
		if IsKafka(b) {
			problems = append(problems, fmt.Sprintf("broker %d is registered as a Kafka broker, which cannot run "+
				"under Moldau's controllers: convert it with 'moldau import --mixed' and start it, or remove it "+
				"with 'kafka-cluster.sh unregister'", id))
		}
	}
	for name, t := range img.Topics() {
		for index, p := range t.Partitions() {
			if isUnsettled(p) {
				problems = append(problems, fmt.Sprintf("partition %s-%d is recovering from the loss of replicas: "+
					"start Kafka's controllers and all brokers, and wait until it has a leader and its replicas "+
					"are in sync", name, index))
				break
			}
		}
	}
	return problems
}

// isUnsettled reports whether a partition relies on a rule that ends with Kafka's controllers.
func isUnsettled(p *metaimage.Partition) bool {
	switch {
	case p.Recovery == metaimage.Recovering: // its leader may be held (rule K3)
		return true
	case len(p.ISR)+len(p.ELR) == 0: // Moldau's election would need the log ends, which Kafka does not record
		return true
	}
	// Only Kafka counts the added replicas for min.insync.replicas. With a lower minimum, the ELR would miss commits.
	return len(p.Adding) > 0 && len(p.ELR) > 0
}

// CheckSuccessor returns an error unless an image of Moldau's controllers continues a broker's image of Kafka's.
func CheckSuccessor(own, next *metaimage.Image) error {
	s := next.Switch()
	switch {
	case s.Stage == metaimage.NoSwitch:
		return errors.New("its metadata was not imported from a Kafka cluster with Moldau brokers")
	case s.Offset <= own.Offset():
		return fmt.Errorf("it has imported Kafka's metadata only below offset %d, but this broker has applied "+
			"offset %d: import the voters' latest directories", s.Offset, own.Offset())
	}
	return nil
}
