package ctlmodel

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

const (
	internalTopic           = kafka.OffsetsTopicName
	partitionsPerRequestMax = 10_000
	partitionsEnough        = 16 // more would only slow the model down
)

var (
	validTopicName = regexp.MustCompile(`^[a-zA-Z0-9._-]{1,249}$`)
	// oddNames lists names that are invalid, barely valid, or collide with each other.
	oddNames = []string{
		"", ".", "..", "a b", "a/", "a:", "a@", "a[", "a`", "a{", "azAZ09-", strings.Repeat("n", 249), strings.Repeat("n", 250), kafka.MetadataTopicName,
		"c.d_e", "c_d.e", "c_d_e", "c.1.2.3.4.5.6.7.8.9", "c_1.2.3.4.5.6.7.8_9", "c.1.2.3.4.5.6.7.8.0",
	}
)

func isTopicName(name string) bool {
	return validTopicName.MatchString(name) && name != "." && name != ".."
}

func (w *world) anyTopicName() string {
	if len(w.topics) == 0 || w.oneIn(16) {
		return "unknown"
	}
	return pick(w, w.topics...).name
}

func (w *world) anyPartition(t *topic) int32 {
	if t == nil {
		return 0
	}
	n := int32(len(t.partitions))
	return mostly(w, w.draw.Int32N(n), n, none)
}

type newTopic = kmsg.CreateTopicsRequestTopic

func (w *world) drawTopic() newTopic {
	t := newTopic{
		Topic:             pick(w, "a", "b", "x-a", "x-b", "y-a", internalTopic, pick(w, oddNames...), pick(w, oddNames[14:]...)),
		NumPartitions:     mostly(w, pick[int32](w, -1, 1, 2, 3, 4, 7), 0, -2),
		ReplicationFactor: mostly(w, pick[int16](w, -1, 1, 2, 2, 3, 3, 4), 0, -2, 5),
	}
	if w.oneIn(60) { // the invalid factor keeps the topic from being created
		t.NumPartitions, t.ReplicationFactor = partitionsPerRequestMax+pick[int32](w, -1, 0, 1), 0
	} else if w.oneIn(4) {
		t.NumPartitions, t.ReplicationFactor = mostly[int32](w, -1, 1), mostly[int16](w, -1, 1)
		factor := 1 + w.draw.IntN(3)
		for _, id := range w.draw.Perm(1 + w.draw.IntN(3)) {
			t.ReplicaAssignment = append(t.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(id) + mostly[int32](w, 0, -1, 1), Replicas: w.anyReplicas(factor)})
		}
	}
	for range w.draw.IntN(4) {
		e := w.drawEdit(pick(w, minInsync, unclean, durability, durability, pick(w, topicConfigs...), pick(w, topicConfigs...), mostly(w, retention, mirrorConfigs...)))
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: e.name, Value: e.value})
	}
	return t
}

func (w *world) createTopics() {
	if len(w.partitions) > partitionsEnough {
		w.deleteTopics()
		return
	}
	w.sendTopics(several(w, w.drawTopic)...)
}

// sendTopics creates topics. Each succeeds or fails on its own.
func (w *world) sendTopics(list ...newTopic) {
	defer w.verify()
	req := &kmsg.CreateTopicsRequest{Version: pick[int16](w, 5, 6, 7), ValidateOnly: w.oneIn(8), Topics: list}
	items, total := names(req.Topics, func(t newTopic) string { return t.Topic }), 0
	for _, t := range req.Topics {
		total += cmp.Or(len(t.ReplicaAssignment), max(int(t.NumPartitions), 1))
	}
	budget := w.newBudget(req.Version >= 6, req.ValidateOnly)
	reply, _ := w.request(req, when(total > partitionsPerRequestMax, kafka.ErrPolicyViolation), items...).(*kmsg.CreateTopicsResponse)
	if reply == nil {
		return
	}
	var created []string
	for i, code := range codes(reply, distinct(items)) {
		got := &reply.Topics[i]
		t := &req.Topics[slices.Index(items, got.Topic)]
		partitions, factor, manual, found := w.shapeOf(t)
		configs, invalid := w.initialConfigs(t)
		found = slices.Concat(found, invalid, w.nameCauses(t.Topic, created)).or(occurrences(items, t.Topic) > 1, kafka.ErrInvalidRequest)
		policy := w.topicPolicy(t.Topic)
		found = found.or(cmp.Or(policy.CheckName(t.Topic), policy.CheckPartitions(partitions), policy.CheckReplication(factor)) != nil, kafka.ErrPolicyViolation)
		if found == nil {
			found = budget.add(t.Topic, partitions)
		}
		if !found.accepts(t.Topic, code) {
			w.checkCreated(got, none, none, nil)
			continue
		}
		configs.setDefault(minInsync, w.derivedMinInsync(factor))
		configs.setDefault(durability, metaimage.ConfigValue{Value: "sync", Derived: true})
		w.checkCreated(got, partitions, factor, configs)
		if created = append(created, t.Topic); !req.ValidateOnly {
			w.topics = append(w.topics, &topic{name: t.Topic, id: got.TopicID})
			w.configs[topicResource(t.Topic)] = configs
			w.addPartitions(w.topic(t.Topic), partitions, factor, manual)
		} else if got.TopicID != kafka.ZeroUUID {
			failf("a topic that was only validated has an ID")
		}
	}
	budget.check(reply.ThrottleMillis)
}

func (w *world) nameCauses(name string, created []string) causes {
	collides := func(other string) bool {
		return other != name && strings.ReplaceAll(other, ".", "_") == strings.ReplaceAll(name, ".", "_")
	}
	return when(name == kafka.MetadataTopicName, kafka.ErrInvalidRequest).or(w.topic(name) != nil, kafka.ErrTopicAlreadyExists).
		or(!isTopicName(name) || slices.ContainsFunc(append(names(w.topics, func(t *topic) string { return t.name }), created...), collides), kafka.ErrInvalidTopicException)
}

// shapeOf returns the size of a new topic, and its manual assignment if it has one.
func (w *world) shapeOf(t *newTopic) (partitions, factor int, manual [][]int32, found causes) {
	if partitions, factor = int(t.NumPartitions), int(t.ReplicationFactor); len(t.ReplicaAssignment) == 0 {
		if partitions == -1 {
			partitions = int(w.cfg.DefaultPartitions)
		}
		if factor == -1 {
			factor = w.defaultFactor()
		}
		return partitions, factor, nil, w.placementCauses(factor).or(factor < 1, kafka.ErrInvalidReplicationFactor).or(partitions < 1, kafka.ErrInvalidPartitions)
	}
	found, factor = when(partitions != -1 || factor != -1, kafka.ErrInvalidRequest), len(t.ReplicaAssignment[0].Replicas)
	manual = make([][]int32, len(t.ReplicaAssignment))
	for _, a := range t.ReplicaAssignment {
		if a.Partition >= 0 && int(a.Partition) < len(manual) {
			manual[a.Partition] = a.Replicas
		}
	}
	return len(manual), factor, manual, append(found, w.manualCauses(manual, factor)...)
}

func (w *world) manualCauses(manual [][]int32, factor int) (found causes) {
	for _, replicas := range manual {
		found = append(found, w.assignmentCauses(replicas, factor)...).or(setOf(replicas...)&w.brokersWith((*broker).live) == 0, kafka.ErrInvalidReplicaAssignment)
	}
	return found
}

// checkCreated checks the description of a new topic in the response (KIP-525).
func (w *world) checkCreated(got *kmsg.CreateTopicsResponseTopic, partitions, factor int, configs settings) {
	var want []controller.DescribedSetting
	if configs != nil {
		want = w.table.DescribeTopic(w.layers(configs))
	}
	same := func(c kmsg.CreateTopicsResponseTopicConfig, d controller.DescribedSetting) bool {
		return c.Name == d.Name && text(c.Value) == text(d.Value)
	}
	if int(got.NumPartitions) != partitions || int(got.ReplicationFactor) != factor || got.Configs == nil || !slices.EqualFunc(got.Configs, want, same) {
		failf("the response does not describe topic %s with %d partitions, %d replicas and the configs %v", got.Topic, partitions, factor, configs)
	}
}

// addPartitions adds new partitions to the model. The live replicas form the ISR, and the first leads.
func (w *world) addPartitions(t *topic, n, factor int, all [][]int32) {
	logged := w.log.Topic(t.id)
	if logged == nil || logged.NumPartitions() != len(t.partitions)+n || logged.KafkaHash && t.name != internalTopic {
		failf("topic %s is not in the metadata with %d new partitions", t.name, n)
	}
	if t.name == internalTopic && len(t.partitions) == 0 && !logged.KafkaHash {
		failf("the offsets topic has the wrong hash function")
	}
	if all == nil {
		for i := range n {
			all = append(all, logged.Partition(int32(len(t.partitions)+i)).Replicas)
		}
		w.checkPlacement(all, factor)
	}
	for _, replicas := range all {
		live := only(replicas, w.brokersWith((*broker).live))
		p := &partition{topic: t, id: int32(len(t.partitions)), replicas: replicas, roles: roles{leader: live[0], lastLeader: none, isr: setOf(live...)}}
		for _, b := range replicas {
			p.dirs[b] = onlyDir(w.brokers[b].dirs &^ w.brokers[b].cordoned)
		}
		t.partitions = append(t.partitions, p)
	}
}

type growth = kmsg.CreatePartitionsRequestTopic

func (w *world) drawGrowth() growth {
	g := growth{Topic: w.anyTopicName(), Count: 2}
	if t := w.topic(g.Topic); t != nil {
		added := pick(w, -1, 0, 1, 1, 2, 3)
		g.Count = int32(len(t.partitions) + added)
		for range pick(w, 0, 0, max(mostly(w, added, added+1), 0)) {
			g.Assignment = append(g.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: w.anyReplicas(t.partitions[0].factor())})
		}
		if w.oneIn(40) { // the invalid assignment keeps the topic from growing
			g.Count, g.Assignment = int32(len(t.partitions)+partitionsPerRequestMax+pick(w, 0, 1)), make([]kmsg.CreatePartitionsRequestTopicAssignment, 1)
		}
	}
	return g
}

// createPartitions adds partitions to topics (KIP-195).
func (w *world) createPartitions() {
	defer w.verify()
	req := &kmsg.CreatePartitionsRequest{Version: pick[int16](w, 2, 3), ValidateOnly: w.oneIn(8) || len(w.partitions) > partitionsEnough, Topics: several(w, w.drawGrowth)}
	items, total := names(req.Topics, func(g growth) string { return g.Topic }), 0
	for _, g := range req.Topics {
		if t := w.topic(g.Topic); t != nil {
			total += max(int(g.Count)-len(t.partitions), 0)
		}
	}
	budget := w.newBudget(req.Version >= 3, req.ValidateOnly)
	reply, _ := w.request(req, when(total > partitionsPerRequestMax, kafka.ErrPolicyViolation), items...).(*kmsg.CreatePartitionsResponse)
	if reply == nil {
		return
	}
	for i, code := range codes(reply, distinct(items)) {
		g := req.Topics[slices.Index(items, reply.Topics[i].Topic)]
		t := w.topic(g.Topic)
		found := when(occurrences(items, g.Topic) > 1, kafka.ErrInvalidRequest).or(t == nil, kafka.ErrUnknownTopicOrPartition)
		if found != nil {
			found.accepts(g.Topic, code)
			continue
		}
		added, factor := int(g.Count)-len(t.partitions), t.partitions[0].factor()
		var manual [][]int32
		for _, a := range g.Assignment {
			manual = append(manual, a.Replicas)
		}
		if found = w.manualCauses(manual, factor); manual == nil {
			found = w.placementCauses(factor)
		}
		found = found.or(added <= 0 || t.name == internalTopic, kafka.ErrInvalidPartitions).or(manual != nil && len(manual) != added, kafka.ErrInvalidReplicaAssignment).
			or(w.topicPolicy(t.name).CheckPartitions(int(g.Count)) != nil, kafka.ErrPolicyViolation)
		if found == nil {
			found = budget.add(t.name, added)
		}
		if found.accepts(t.name, code) && !req.ValidateOnly {
			w.addPartitions(t, added, factor, manual)
		}
	}
	budget.check(reply.ThrottleMillis)
}

type deletion = kmsg.DeleteTopicsRequestTopic

// deleteTopics deletes topics by name or ID (KIP-516).
func (w *world) deleteTopics() {
	defer w.verify()
	req := &kmsg.DeleteTopicsRequest{Version: pick[int16](w, 2, 3, 4, 5, 6, 6, 6, 6)}
	list := several(w, func() deletion {
		name, id := w.anyTopicName(), kafka.UUID{9}
		if t := w.topic(name); t != nil {
			id = t.id
		}
		if req.Version < 6 {
			req.TopicNames = append(req.TopicNames, name)
			return deletion{Topic: &name}
		}
		req.Topics = append(req.Topics, mostly(w, pick(w, deletion{Topic: &name}, deletion{TopicID: id}), deletion{}, deletion{Topic: &name, TopicID: id}))
		return req.Topics[len(req.Topics)-1]
	})
	budget := w.newBudget(req.Version >= 5, false)
	disabled := when(!w.cfg.DeleteTopics && req.Version < 3, kafka.ErrInvalidRequest).or(!w.cfg.DeleteTopics && req.Version >= 3, kafka.ErrTopicDeletionDisabled)
	reply, _ := w.request(req, disabled, names(list, func(d deletion) string { return text(d.Topic) })...).(*kmsg.DeleteTopicsResponse)
	if reply == nil {
		return
	}
	results, deleted := reply.Topics, []*topic{}
	for i := range list {
		want, t, found := w.deletionResult(list, i)
		if t == nil && found == nil {
			continue
		}
		if found == nil {
			found = budget.remove(t)
		}
		if found == nil {
			want, deleted = deletion{Topic: &t.name, TopicID: t.id}, append(deleted, t)
		}
		if len(results) == 0 || text(results[0].Topic) != text(want.Topic) || results[0].TopicID != want.TopicID {
			failf("the response has no result for entry %d", i)
		}
		found.accepts(i, results[0].ErrorCode)
		results = results[1:]
	}
	if len(results) > 0 {
		failf("the response has too many results")
	}
	for _, t := range deleted {
		w.topics = slices.DeleteFunc(w.topics, func(o *topic) bool { return o == t })
		delete(w.configs, topicResource(t.name))
	}
	budget.check(reply.ThrottleMillis)
}

// deletionResult follows Kafka's ControllerApis.deleteTopics. It returns neither a topic nor a cause
// for an entry whose result is that of another entry.
func (w *world) deletionResult(list []deletion, i int) (want deletion, t *topic, found causes) {
	want = list[i]
	entries := func(list []deletion, d deletion) int {
		return count(list, func(o deletion) bool { return text(o.Topic) == text(d.Topic) && o.TopicID == d.TopicID })
	}
	byName := want.Topic != nil
	if t = w.topicByID(want.TopicID); byName {
		t = w.topic(*want.Topic)
	}
	switch {
	case byName == (want.TopicID != kafka.ZeroUUID):
		return want, nil, causes{kafka.ErrInvalidRequest}
	case entries(list[:i], want) > 0:
		return want, nil, nil
	case entries(list, want) > 1:
		return want, nil, causes{kafka.ErrInvalidRequest}
	case t == nil:
		return want, nil, when(byName, kafka.ErrUnknownTopicOrPartition).or(!byName, kafka.ErrUnknownTopicID)
	case !byName && entries(list, deletion{Topic: &t.name}) == 1:
		return want, nil, nil
	case byName && entries(list, deletion{TopicID: t.id}) > 0:
		return deletion{Topic: &t.name, TopicID: t.id}, nil, causes{kafka.ErrInvalidRequest}
	}
	return want, t, nil
}
