package explore

import (
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
	"github.com/moldau/moldau/internal/simhook/guard"
)

// control is the committed metadata. Every step rebuilds the controller's state machine from it, so
// every step also acts as the first step of a newly elected controller.
type control struct {
	img  *metaimage.Image
	part *metaimage.Partition
	key  []byte
	// decided caches the results of the requests that were made in this state.
	decided map[string]decision
}

type decision struct {
	next  *control
	reply kmsg.Response
}

const (
	clusterID = "explored"
	topicName = "t"
)

var topicID = kafka.UUID{7, 15: 200}

var partitionID = kafka.TopicPartition{Topic: topicID}

// idOf returns the ID of broker i. A has ID 1.
func idOf(i int) int32 { return int32(i) + 1 }

// incarnation returns the broker epoch of the n-th registration of broker i.
func incarnation(i, n int) int64 { return int64(10*n) + int64(idOf(i)) }

// registered returns the ID of the broker that has the given broker epoch.
func registered(epoch int64) int32 { return int32(epoch % 10) }

// dirOf returns the ID of a broker's log directory. The ID changes when the disk is replaced.
func dirOf(i int, life uint8) kafka.UUID { return kafka.UUID{byte(idOf(i)), life, 15: 201} }

// controllerTimes is late enough for all sessions of an earlier controller to have expired, so a
// registration is never rejected as a duplicate.
var controllerTimes = controller.Times{Mono: clock.Mono(time.Hour), Wall: 1}

// zero is a source of entropy that is never used.
type zero struct{}

func (zero) Read(p []byte) { clear(p) }

// first returns the initial metadata of a world.
func (w *World) first() *control {
	// At this level elections do not wait for a handover, so they can happen in more states.
	const level = clusterlevel.Version05
	records := []metarecord.Record{
		&metarecord.FeatureLevel{Name: metaimage.FeatureMetadataVersion, FeatureLevel: 33, Level: level},
		&metarecord.FeatureLevel{Name: metaimage.FeatureELR, FeatureLevel: 1},
	}
	p := &metarecord.Partition{TopicID: topicID, ISR: idsOf(w.ISR), Leader: idOf(0), LeaderEpoch: 1, PartitionEpoch: epochSpan}
	for _, i := range w.Order {
		p.Replicas, p.Directories = append(p.Replicas, idOf(i)), append(p.Directories, dirOf(i, 0))
	}
	for i := range Brokers {
		r := metarecord.NewRegisterBroker()
		r.BrokerID, r.IncarnationID, r.BrokerEpoch, r.Fenced = idOf(i), kafka.UUID{byte(idOf(i)), 1, 15: 202}, incarnation(i, 1), false
		r.LogDirs = []kafka.UUID{dirOf(i, 0)}
		r.EndPoints = []metarecord.BrokerEndpoint{{Name: "B"}}
		r.Features = []metarecord.BrokerFeature{{Name: metaimage.FeatureMetadataVersion, MinSupportedVersion: 30, MaxSupportedVersion: 33}}
		records = append(records, r)
	}
	records = append(records, &metarecord.Topic{Name: topicName, TopicID: topicID}, p)
	set := func(name, value string) {
		records = append(records, &metarecord.Config{ResourceType: int8(metaimage.ResourceTopic), ResourceName: topicName, Name: name, Value: &value})
	}
	set("min.insync.replicas", strconv.Itoa(w.MinISR))
	if w.Unclean {
		set("unclean.leader.election.enable", "true")
	}
	return controlOf(records)
}

func idsOf(members []int) (ids []int32) {
	for _, i := range members {
		ids = append(ids, idOf(i))
	}
	return ids
}

// controlOf builds the metadata from records.
func controlOf(records []metarecord.Record) *control {
	img, _, err := metaimage.New(clusterID).Apply(records, 0, 0)
	invariant.Check(err == nil, "metadata of a world: %v", err)
	c := &control{img: img, part: img.Partition(partitionID)}
	for _, r := range records {
		c.key = metarecord.Encode(c.key, r, r.Type().MaxVersion())
	}
	return c
}

// machine returns a newly elected controller that is ready to handle req.
func (w *World) machine(c *control, req kmsg.Request) *controller.Machine {
	m := controller.New(controller.Config{
		NodeID: 99, ClusterID: clusterID, Configs: settings{w}, Entropy: zero{},
		SessionTimeout: time.Second, HeartbeatInterval: time.Second, DisconnectGrace: time.Second,
		DefaultPartitions: 1, Bootstrap: controller.BootstrapFeatures(), Supported: controller.SupportedFeatures(), Out: w.Out,
	})
	if r, ok := req.(*kmsg.BrokerRegistrationRequest); ok {
		w.heartbeatOthers(m, c, r.BrokerID)
	}
	m.Activate(c.img, c.img.Offset()+1, 0, controller.Times{})
	return m
}

// decide sends a request to the controller. It returns the resulting metadata, with epochs
// renumbered, and the response.
func (w *World) decide(c *control, req kmsg.Request) (*control, kmsg.Response) {
	key := string(req.AppendTo([]byte{byte(req.Key())}))
	if known, ok := c.decided[key]; ok {
		return known.next, known.reply
	}
	m := w.machine(c, req)
	d := m.Handle(controllerTimes, req)
	made := decision{c, d.Reply}
	if len(d.Records) > 0 {
		made.next = w.renumbered(c, m.Image())
	}
	if c.decided == nil {
		c.decided = make(map[string]decision)
	}
	c.decided[key] = made
	return made.next, made.reply
}

// renumbered returns img, the successor of c, in canonical form. It renumbers the epoch of a new
// registration and the partition epoch, and drops the offset.
func (w *World) renumbered(c *control, img *metaimage.Image) *control {
	var records []metarecord.Record
	for r := range img.Records() {
		switch r := r.(type) {
		case *metarecord.RegisterBroker:
			x := *r
			if old := c.img.Broker(r.BrokerID); r.BrokerEpoch != old.BrokerEpoch {
				x.BrokerEpoch = old.BrokerEpoch + 10
			}
			records = append(records, &x)
		case *metarecord.Partition:
			x := *r
			if w.Out.Out(guard.C2Bump) && r.Leader != metaimage.NoLeader {
				x.LeaderEpoch = max(1, c.part.LeaderEpoch)
			}
			x.PartitionEpoch = c.epochAfter(&x)
			records = append(records, &x)
		default:
			records = append(records, r)
		}
	}
	return controlOf(records)
}

// epochSpan is greater than the number of partition epochs within one leader epoch.
const epochSpan = 64

// epochAfter returns the partition epoch of the successor of c: the first epoch of a new leader
// epoch, or the next epoch. The number of earlier epochs is irrelevant.
func (c *control) epochAfter(p *metarecord.Partition) int32 {
	switch {
	case p.LeaderEpoch > c.part.LeaderEpoch:
		return p.LeaderEpoch * epochSpan
	case p.PartitionEpoch > c.part.PartitionEpoch:
		return c.part.PartitionEpoch + 1
	}
	return p.PartitionEpoch
}

func (c *control) broker(i int) *metaimage.Broker { return c.img.Broker(idOf(i)) }

// heartbeatOthers delivers a heartbeat from every broker except the one that is registering. An
// established controller would have received them. Without them, the controller would wait to learn
// which brokers are alive.
func (w *World) heartbeatOthers(m *controller.Machine, c *control, id int32) {
	for other, b := range c.img.Brokers() {
		if other != id {
			m.Heard(controller.Times{}, c.img, &kmsg.BrokerHeartbeatRequest{BrokerID: other, BrokerEpoch: b.BrokerEpoch})
		}
	}
}

// heartbeatOf returns the heartbeat of a broker that has all metadata.
func (c *control) heartbeatOf(i int) *kmsg.BrokerHeartbeatRequest {
	return &kmsg.BrokerHeartbeatRequest{Version: 2, BrokerID: idOf(i), BrokerEpoch: c.broker(i).BrokerEpoch, CurrentMetadataOffset: math.MaxInt64}
}

// heartbeat fences or unfences a broker.
func (w *World) heartbeat(c *control, i int, fence bool) *control {
	if w.Mixed {
		return w.kafkaHeartbeat(c, i, fence)
	}
	req := c.heartbeatOf(i)
	req.WantFence = fence
	next, _ := w.decide(c, req)
	return next
}

// register registers a new incarnation of a broker with the result of its recovery.
func (w *World) register(c *control, i int, k *disk, proof metarecord.Proof) *control {
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.Version, req.BrokerID, req.ClusterID = 4, idOf(i), clusterID
	old := c.broker(i)
	req.IncarnationID = kafka.UUID{byte(idOf(i)), byte(old.BrokerEpoch/10) + 1, 15: 202}
	req.LogDirs = [][16]byte{dirOf(i, k.dir)}
	req.Listeners = []kmsg.BrokerRegistrationRequestListener{{Name: "B"}}
	req.Features = []kmsg.BrokerRegistrationRequestFeature{
		{Name: metaimage.FeatureMetadataVersion, MinSupportedVersion: 30, MaxSupportedVersion: 33},
		{Name: metaimage.FeatureLevels, MaxSupportedVersion: int16(metaimage.LevelNewest)},
	}
	proof.SetOn(req)
	next, reply := w.decide(c, req)
	code := kafka.ErrorCode(reply.(*kmsg.BrokerRegistrationResponse).ErrorCode)
	invariant.Check(code == kafka.ErrNone, "registration of %s: %s", name(i), code.Name())
	return next
}

// alter sends a proposal to the controller.
func (w *World) alter(c *control, from int, epoch int64, p *replica.Proposal) (*control, replica.ProposalResult) {
	if w.Mixed {
		return w.kafkaAlter(c, from, epoch, p)
	}
	req := kmsg.NewPtrAlterPartitionRequest()
	req.Version, req.BrokerID, req.BrokerEpoch = 3, idOf(from), epoch
	ap := kmsg.AlterPartitionRequestTopicPartition{LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, LeaderRecoveryState: metaimage.Recovering}
	if p.Recovered {
		ap.LeaderRecoveryState = metaimage.Recovered
	}
	for _, m := range p.ISR {
		member := kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{BrokerID: m.Broker, BrokerEpoch: m.Epoch}
		if slices.Contains(p.Whole, m.Broker) {
			metarecord.SetUndoubt(&member)
		}
		ap.NewEpochISR = append(ap.NewEpochISR, member)
	}
	req.Topics = []kmsg.AlterPartitionRequestTopic{{TopicID: topicID, Partitions: []kmsg.AlterPartitionRequestTopicPartition{ap}}}
	next, reply := w.decide(c, req)
	r := reply.(*kmsg.AlterPartitionResponse)
	result := replica.ProposalResult{Attempt: p.Attempt, Code: kafka.ErrorCode(r.ErrorCode)}
	if result.Code == kafka.ErrNone {
		response := &r.Topics[0].Partitions[0]
		result.Code, result.PartitionEpoch = kafka.ErrorCode(response.ErrorCode), response.PartitionEpoch
	}
	return next, result
}

// elect runs an operator's unclean or preferred election.
func (w *World) elect(c *control, unclean bool) *control {
	req := kmsg.NewPtrElectLeadersRequest()
	req.Version = 2
	if unclean {
		req.ElectionType = 1
	}
	req.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: topicName, Partitions: []int32{0}}}
	next, _ := w.decide(c, req)
	return next
}

// setMinISR changes min.insync.replicas.
func (w *World) setMinISR(c *control, n int) *control {
	req := &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topicName,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "min.insync.replicas", Value: new(strconv.Itoa(n))}},
	}}}
	next, _ := w.decide(c, req)
	return next
}

// reassign requests the reassignment of the partition to World.MoveTo.
func (w *World) reassign(c *control) *control {
	p := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
	p.Replicas = idsOf(w.MoveTo)
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: topicName, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{p},
	}}
	next, _ := w.decide(c, req)
	return next
}

// minISR returns the value of min.insync.replicas in the image.
func (c *control) minISR() int {
	v, _ := c.img.Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: topicName}, "min.insync.replicas")
	n, err := strconv.Atoi(v.Value)
	invariant.Check(err == nil, "min.insync.replicas %q", v.Value)
	return n
}
