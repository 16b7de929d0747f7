package controller

import (
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/leaderracks"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/stateapi"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// partitionsPerRequestMax is the maximum number of partitions that one request may create, as in
// Kafka.
const partitionsPerRequestMax = 10_000

// apiError is the error code and message for one topic or resource in a response.
type apiError struct {
	code    kafka.ErrorCode
	message string
}

func (r *apiError) Error() string { return r.message }

func apiErrorf(code kafka.ErrorCode, format string, args ...any) *apiError {
	return &apiError{code, fmt.Sprintf(format, args...)}
}

// createTopics handles CreateTopics (KIP-4; v4: -1 for defaults, KIP-464; v5: configs in the
// response, KIP-525; v7: topic ids, KIP-516). Each topic succeeds or fails independently. All
// records go into one batch.
func (m *Machine) createTopics(req *kmsg.CreateTopicsRequest) ([]metarecord.Record, kmsg.Response) {
	reply := kmsg.NewPtrCreateTopicsResponse()
	names := tallyNames(len(req.Topics), func(i int) string { return req.Topics[i].Topic })
	c := &creation{x: m.newBuilder(), taken: make(map[string]string), ids: make(map[kafka.UUID]bool), placer: newPlacer(m.img, &m.rng)}
	if m.tooManyPartitions(req) {
		return nil, ErrorReply(req, kafka.ErrPolicyViolation, "Excessively large number of partitions per request.")
	}
	for i := range req.Topics {
		requested := &req.Topics[i]
		res := newCreateTopicsResult(requested.Topic)
		var rejected *apiError
		switch once, reported := names.take(requested.Topic); {
		case reported:
			continue
		case !once:
			rejected = apiErrorf(kafka.ErrInvalidRequest, "Duplicate topic name.")
		case requested.Topic == kafka.MetadataTopicName:
			rejected = apiErrorf(kafka.ErrInvalidRequest, "Creation of internal topic %s is prohibited.", kafka.MetadataTopicName)
		case stateapi.Declared(requested):
			rejected = c.createStateTopic(requested, &res)
		default:
			rejected = c.create(requested, &res)
		}
		if rejected != nil {
			res = newCreateTopicsResult(requested.Topic)
			res.ErrorCode, res.ErrorMessage = int16(rejected.code), &rejected.message
		}
		reply.Topics = append(reply.Topics, res)
	}
	if req.ValidateOnly {
		for i := range reply.Topics {
			reply.Topics[i].TopicID = kafka.ZeroUUID
		}
		return nil, reply
	}
	return c.x.records, reply
}

func (m *Machine) tooManyPartitions(req *kmsg.CreateTopicsRequest) bool {
	total := 0
	for i := range req.Topics {
		n := len(req.Topics[i].ReplicaAssignment)
		if n == 0 {
			n = max(int(req.Topics[i].NumPartitions), 1)
		}
		if total += n; total > partitionsPerRequestMax {
			return true
		}
	}
	return false
}

// creation is the state of one CreateTopics request.
type creation struct {
	x      *decisionBuilder
	taken  map[string]string // topics created so far, keyed by metric name
	ids    map[kafka.UUID]bool
	placer *placer
}

func (c *creation) create(requested *kmsg.CreateTopicsRequestTopic, res *kmsg.CreateTopicsResponseTopic) *apiError {
	if err := c.checkName(requested.Topic); err != nil {
		return err
	}
	explicit, err := c.settings(requested)
	if err != nil {
		return err
	}
	racks := leaderRacksIn(explicit)
	replicas, err := c.replicas(requested, racks)
	if err != nil {
		return err
	}
	factor := len(replicas[0])
	values := namedSettings(explicit)
	layers := TopicSettings{Topic: values, Derived: noSettings{}, DefaultBroker: topicSettings(c.x.img, requested.Topic).DefaultBroker}
	if err := c.x.m.cfg.Configs.ValidateTopicSet(layers); err != nil {
		return toAPIError(err)
	}
	if rejected := c.x.checkTiering(requested.Topic, TopicPolicy{}, c.x.m.cfg.Configs.TopicPolicy(layers)); rejected != nil {
		return rejected
	}
	if rejected := c.x.checkLeaderRacks(noSettings{}, values); rejected != nil {
		return rejected
	}
	if rejected := c.x.checkTopicPath(requested.Topic, noSettings{}, values); rejected != nil {
		return rejected
	}
	if rejected := c.x.checkTopicTable(requested.Topic, values); rejected != nil {
		return rejected
	}
	inherited, err := c.x.inheritedSettings(requested, layers)
	if err != nil {
		return err
	}
	if rejected := c.x.checkNewMirror(requested.Topic, values); rejected != nil {
		return rejected
	}
	if rejected := c.x.checkNewTopic(requested.Topic, len(replicas), factor, layers); rejected != nil {
		return rejected
	}
	topic := &metarecord.Topic{
		Name: requested.Topic, TopicID: c.newID(),
		KafkaHash: requested.Topic == kafka.OffsetsTopicName,
	}
	records := []metarecord.Record{topic}
	for _, s := range explicit {
		records = append(records, topicConfig(requested.Topic, s, false))
	}
	for _, s := range inherited {
		records = append(records, topicConfig(requested.Topic, s, true))
	}
	derived := namedSettings(nil)
	if _, ok := values.Get(configMinInsync); !ok {
		derived = c.x.derivedMinInsync(factor)
		records = append(records, topicConfig(requested.Topic, derived[0], true))
	}
	for id, set := range replicas {
		p, err := newPartition(c.x.img, topic.TopicID, int32(id), set, racks)
		if err != nil {
			return err
		}
		records = append(records, p)
	}
	if err := c.x.addPartitions(requested.Topic, len(replicas)); err != nil {
		return err
	}
	c.x.records = append(c.x.records, records...)
	c.taken[metricName(requested.Topic)] = requested.Topic

	res.TopicID, res.NumPartitions, res.ReplicationFactor = topic.TopicID, int32(len(replicas)), int16(factor)
	layers.Derived = derived
	for _, d := range c.x.m.cfg.Configs.DescribeTopic(layers) {
		rc := kmsg.NewCreateTopicsResponseTopicConfig()
		rc.Name, rc.Value, rc.ReadOnly, rc.Source, rc.IsSensitive = d.Name, d.Value, d.ReadOnly, d.Source, d.Sensitive
		res.Configs = append(res.Configs, rc)
	}
	return nil
}

// newID returns an unused topic id, even if the entropy source repeats itself.
func (c *creation) newID() kafka.UUID {
	for {
		id := kafka.NewUUID(c.x.m.cfg.Entropy)
		if c.x.img.Topic(id) == nil && !c.ids[id] {
			c.ids[id] = true
			return id
		}
	}
}

func (c *creation) checkName(name string) *apiError {
	if err := checkTopicName(name); err != nil {
		return apiErrorf(kafka.ErrInvalidTopicException, "%s", err)
	}
	if c.x.img.TopicByName(name) != nil {
		return apiErrorf(kafka.ErrTopicAlreadyExists, "Topic '%s' already exists.", name)
	}
	other, ok := collides(c.x.img, name)
	if !ok {
		other, ok = c.taken[metricName(name)]
	}
	if ok {
		return apiErrorf(kafka.ErrInvalidTopicException, "Topic '%s' collides with existing topic: %s", name, other)
	}
	return nil
}

// settings validates each setting of a new topic.
func (c *creation) settings(requested *kmsg.CreateTopicsRequestTopic) (namedSettings, *apiError) {
	var list namedSettings
	for i := range requested.Configs {
		name, value := requested.Configs[i].Name, requested.Configs[i].Value
		if value == nil {
			return nil, apiErrorf(kafka.ErrInvalidConfig, "Null value not supported for topic configs: %s", name)
		}
		if err := checkValueSize(*value); err != nil {
			return nil, err
		}
		if err := c.x.m.cfg.Configs.ValidateTopic(name, *value); err != nil {
			return nil, toAPIError(err)
		}
		list = list.set(name, *value)
	}
	return list, nil
}

// replicas chooses the replicas of every partition, or validates a manual assignment.
func (c *creation) replicas(requested *kmsg.CreateTopicsRequestTopic, racks leaderracks.Racks) ([][]int32, *apiError) {
	if len(requested.ReplicaAssignment) > 0 {
		return c.manualReplicas(requested)
	}
	partitions, factor := requested.NumPartitions, requested.ReplicationFactor
	switch {
	case factor < -1 || factor == 0:
		return nil, apiErrorf(kafka.ErrInvalidReplicationFactor, "Replication factor must be larger than 0, or -1 to use the default value.")
	case partitions < -1 || partitions == 0:
		return nil, apiErrorf(kafka.ErrInvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	}
	if partitions == -1 {
		partitions = c.x.m.cfg.DefaultPartitions
	}
	if factor == -1 {
		factor = c.x.m.defaultReplicationFactor()
	}
	return c.x.autoReplicas(c.placer, int(partitions), int(factor), racks)
}

func (m *Machine) defaultReplicationFactor() int16 {
	if f := m.cfg.DefaultReplicationFactor; f > 0 {
		return f
	}
	return int16(max(min(3, m.img.NumBrokers()), 1))
}

func (x *decisionBuilder) autoReplicas(p *placer, partitions, factor int, racks leaderracks.Racks) ([][]int32, *apiError) {
	usable := p.unfenced + len(p.fenced)
	switch {
	case p.unfenced == 0:
		return nil, apiErrorf(kafka.ErrInvalidReplicationFactor, "Unable to replicate the partition %d time(s): All brokers are currently fenced or in controlled shutdown.", factor)
	case factor > usable:
		return nil, apiErrorf(kafka.ErrInvalidReplicationFactor, "Unable to replicate the partition %d time(s): The target replication factor of %d cannot be reached because only %d broker(s) are registered or some brokers have all their log directories cordoned.", factor, factor, usable)
	}
	all := make([][]int32, partitions)
	for i, replicas := range p.place(partitions, factor) {
		for _, b := range replicas {
			all[i] = append(all[i], b.BrokerID)
		}
	}
	leadFromRacks(x.img, racks, all)
	return all, nil
}

func (c *creation) manualReplicas(requested *kmsg.CreateTopicsRequestTopic) ([][]int32, *apiError) {
	if requested.ReplicationFactor != -1 {
		return nil, apiErrorf(kafka.ErrInvalidRequest, "A manual partition assignment was specified, but replication factor was not set to -1.")
	}
	if requested.NumPartitions != -1 {
		return nil, apiErrorf(kafka.ErrInvalidRequest, "A manual partition assignment was specified, but numPartitions was not set to -1.")
	}
	all := make([][]int32, len(requested.ReplicaAssignment))
	for i := range requested.ReplicaAssignment {
		a := &requested.ReplicaAssignment[i]
		if a.Partition < 0 || int(a.Partition) >= len(all) {
			return nil, apiErrorf(kafka.ErrInvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence")
		}
		if all[a.Partition] != nil {
			return nil, apiErrorf(kafka.ErrInvalidReplicaAssignment, "Found multiple manual partition assignments for partition %d", a.Partition)
		}
		if err := checkManual(c.x.img, a.Replicas, len(requested.ReplicaAssignment[0].Replicas)); err != nil {
			return nil, err
		}
		all[a.Partition] = a.Replicas
	}
	return all, nil
}

// checkManual validates one manual assignment. factor is the replication factor of the other
// partitions.
func checkManual(img *metaimage.Image, replicas []int32, factor int) *apiError {
	if len(replicas) == 0 {
		return apiErrorf(kafka.ErrInvalidReplicaAssignment, "The manual partition assignment includes an empty replica list.")
	}
	seen := make(map[int32]bool)
	for _, b := range replicas {
		if seen[b] {
			return apiErrorf(kafka.ErrInvalidReplicaAssignment, "The manual partition assignment includes the broker %d more than once.", b)
		}
		seen[b] = true
		if img.Broker(b) == nil {
			return apiErrorf(kafka.ErrInvalidReplicaAssignment, "The manual partition assignment includes broker %d, but no such broker is registered.", b)
		}
	}
	if len(replicas) != factor || len(replicas) > math.MaxInt16 {
		return apiErrorf(kafka.ErrInvalidReplicaAssignment, "The manual partition assignment includes a partition with %d replica(s), but this is not consistent with previous partitions, which have %d replica(s).", len(replicas), factor)
	}
	return nil
}

// newPartition returns the record for a new partition. The live replicas form the ISR.
func newPartition(img *metaimage.Image, topic kafka.UUID, id int32, replicas []int32, racks leaderracks.Racks) (*metarecord.Partition, *apiError) {
	p := metarecord.NewPartition()
	p.PartitionID, p.TopicID, p.Replicas, p.LeaderEpoch, p.PartitionEpoch = id, topic, replicas, 0, 0
	p.LeaderEpoch = bound.Raise("controller.leader-epoch", p.LeaderEpoch, 1<<15, 1<<16, 1<<30+RestoredEpochStep/2)
	p.PartitionEpoch = bound.Raise("controller.partition-epoch", p.PartitionEpoch, 1<<15, 1<<16, 1<<30)
	for _, r := range replicas {
		b := img.Broker(r)
		if b.Available() {
			p.ISR = append(p.ISR, r)
		}
		p.Directories = append(p.Directories, newReplicaDir(b))
	}
	if len(p.ISR) == 0 {
		return nil, apiErrorf(kafka.ErrInvalidReplicaAssignment, "All brokers specified in the manual partition assignment for partition %d are fenced or in controlled shutdown.", id)
	}
	p.Leader = firstLeader(img, racks, p.ISR)
	return p, nil
}

// newReplicaDir returns the directory for a new replica, skipping cordoned directories.
func newReplicaDir(b *metaimage.Broker) kafka.UUID {
	var open []kafka.UUID
	for _, d := range b.LogDirs {
		if !allIn([]kafka.UUID{d}, b.CordonedLogDirs) {
			open = append(open, d)
		}
	}
	return defaultDir(open)
}
