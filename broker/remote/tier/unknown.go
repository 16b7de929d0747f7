package tier

import (
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// Older metadata can miss the tiering of a partition, or the partition itself. No leader lists the objects of
// such a partition, and they may be the only copy of acknowledged records. Only a root or a tombstone permits a
// deletion, so they are set aside where they are. Once the partition has a root, its leader treats them like the
// objects of any lost commit (ADR 0083).

// unknownObjects finds and counts the objects of partitions without a root. One goroutine owns it.
type unknownObjects struct {
	s          *Service
	partitions []kafka.TopicPartition
	// scanAt is when to search the whole store again, and countAt is when to count the objects again.
	scanAt, countAt clock.Mono
}

// update does the work that is due. After a failure, the previous counts remain.
func (u *unknownObjects) update(now clock.Mono) error {
	if now >= u.scanAt {
		found, err := u.scan()
		if err != nil {
			return err
		}
		if len(found) > 0 && !u.s.cfg.CatchUp() { // the image may miss a new root
			return nil
		}
		u.partitions = found
		u.scanAt = now.Add(u.s.tuning.TombstoneTime)
		u.countAt = now
		u.report()
	}
	if now < u.countAt {
		return nil
	}
	u.countAt = now.Add(u.s.tuning.BackoffMax)
	return u.count()
}

// forget ends the reports of a broker that is no longer responsible for them.
func (u *unknownObjects) forget() {
	*u = unknownObjects{s: u.s}
	u.s.unknown.Store(nil)
}

// scan returns the unknown partitions that have objects. It makes one request for each partition in the store.
func (u *unknownObjects) scan() (found []kafka.TopicPartition, err error) {
	prefix := u.s.cfg.ClusterID + "/"
	for after := ""; ; {
		next, err := u.s.client.List(prefix, after, 1)
		if err != nil || len(next) == 0 {
			return found, err
		}
		topic, rest, _ := strings.Cut(next[0].Name[len(prefix):], "/")
		visited := prefix + topic + "/"
		topicID, err := kafka.ParseUUID(topic)
		if err == nil {
			partition, _, _ := strings.Cut(rest, "/")
			visited += partition + "/"
			index, err := strconv.ParseInt(partition, 10, 32)
			id := kafka.TopicPartition{Topic: topicID, Partition: int32(index)}
			if err == nil && u.isUnknown(id) {
				found = append(found, id)
			}
		}
		after = max(next[0].Name, visited+"~") // the tilde sorts after all characters of a name
	}
}

// isUnknown reports whether neither a root nor a tombstone accounts for the objects of a partition.
func (u *unknownObjects) isUnknown(id kafka.TopicPartition) bool {
	img := u.s.cfg.Image()
	p := img.Partition(id)
	if p != nil {
		return p.Root == nil
	}
	for t := range img.Tombstones() {
		if t.ID == id.Topic {
			return false
		}
	}
	return true
}

func (u *unknownObjects) report() {
	for _, id := range u.partitions {
		if u.isUnknown(id) {
			u.s.cfg.Events.Emit(UnknownObjects{Store: u.s.client.Store.String(), Prefix: format.Prefix(u.s.cfg.ClusterID, id), Topic: u.nameOf(id.Topic)})
		}
	}
}

// count publishes the number of objects of each topic, and forgets the partitions that have none left.
func (u *unknownObjects) count() error {
	var remaining []kafka.TopicPartition
	counts := map[string]int{}
	for _, id := range u.partitions {
		if !u.isUnknown(id) {
			continue
		}
		n := 0
		err := u.s.client.Each(format.Prefix(u.s.cfg.ClusterID, id), func(full string) error {
			name, ours := format.ParseName(full)
			if !ours || name.Kind == format.KindData {
				n++
			}
			return nil
		})
		if err != nil {
			return err
		}
		if n > 0 {
			counts[u.nameOf(id.Topic)] += n
			remaining = append(remaining, id)
		}
	}
	u.partitions = remaining
	u.s.unknown.Store(&counts)
	return nil
}

// nameOf returns the name of a topic for the reports.
func (u *unknownObjects) nameOf(id kafka.UUID) string {
	t := u.s.cfg.Image().Topic(id)
	if t == nil {
		return healthapi.UnknownTopic
	}
	return t.Name
}
