package operations

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
)

const (
	describeQuorumVersion = 2
	addVoterVersion       = 1
	reassignVersion       = 1
)

var errNoResponse = errors.New("no node responds")

// Operator sends the same requests as an operator's commands, through any node that responds. It is
// not safe for concurrent use.
type Operator struct{ client *actor.Client }

// NewOperator returns an Operator whose requests time out after limit.
func NewOperator(env *actor.Env, limit time.Duration) *Operator {
	return &Operator{actor.NewClient(env, limit)}
}

// Close closes the operator's connections.
func (o *Operator) Close() { o.client.Close() }

// ask sends a request to any node, and returns its response of type R.
func ask[R kmsg.Response](o *Operator, req kmsg.Request) (resp R, err error) {
	l := o.client.Link(actor.AnyNode)
	if l == nil {
		return resp, errNoResponse
	}
	call := o.client.Record(l, req)
	resp, _ = call.Resp.(R)
	return resp, call.Err
}

// codeError converts an error code to an error. It returns nil for code 0.
func codeError(what string, code int16, message *string) error {
	if code == 0 {
		return nil
	}
	text := ""
	if message != nil {
		text = ": " + *message
	}
	return fmt.Errorf("%s: %s%s", what, kafka.ErrorCode(code).Name(), text)
}

// quorum returns the voters and observers of the metadata quorum.
func (o *Operator) quorum() (*kmsg.DescribeQuorumResponseTopicPartition, error) {
	q, err := ask[*kmsg.DescribeQuorumResponse](o, DescribeQuorumRequest())
	if err != nil {
		return nil, err
	}
	if err := codeError("describe the quorum", q.ErrorCode, q.ErrorMessage); err != nil || len(q.Topics) != 1 || len(q.Topics[0].Partitions) != 1 {
		return nil, errors.Join(errNoResponse, err)
	}
	return &q.Topics[0].Partitions[0], nil
}

// AddVoter promotes an observing controller to a voter, as `moldau cluster quorum add` does. It
// does nothing if the node is already a voter.
func (o *Operator) AddVoter(node int32) error {
	q, err := o.quorum()
	if err != nil {
		return err
	}
	for _, v := range q.CurrentVoters {
		if v.ReplicaID == node {
			return nil
		}
	}
	for _, v := range q.Observers {
		if v.ReplicaID == node {
			return o.addVoter(node, v.ReplicaDirectoryID)
		}
	}
	return fmt.Errorf("node %d is not an observer of the quorum", node)
}

// ReplaceVoter transfers the vote of a node whose disk was wiped to its new directory ID, as
// `moldau cluster quorum replace` does.
func (o *Operator) ReplaceVoter(node int32, now [16]byte) error {
	q, err := o.quorum()
	if err != nil {
		return err
	}
	for _, v := range q.CurrentVoters {
		if v.ReplicaID != node {
			continue
		}
		if v.ReplicaDirectoryID == now {
			return nil
		}
		if err := o.removeVoter(node, v.ReplicaDirectoryID); err != nil {
			return err
		}
	}
	return o.addVoter(node, now)
}

func (o *Operator) removeVoter(node int32, directory [16]byte) error {
	req := &kmsg.RemoveRaftVoterRequest{VoterID: node, VoterDirectoryID: directory}
	resp, err := ask[*kmsg.RemoveRaftVoterResponse](o, req)
	if err != nil {
		return err
	}
	return codeError(fmt.Sprintf("remove voter %d", node), resp.ErrorCode, resp.ErrorMessage)
}

func (o *Operator) addVoter(node int32, directory [16]byte) error {
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.Version, req.VoterID, req.VoterDirectoryID, req.TimeoutMillis = addVoterVersion, node, directory, int32(o.client.CallTimeout.Milliseconds())
	resp, err := ask[*kmsg.AddRaftVoterResponse](o, req)
	if err != nil {
		return err
	}
	return codeError(fmt.Sprintf("add voter %d", node), resp.ErrorCode, resp.ErrorMessage)
}

// Reassign reassigns a partition to the given replicas. Nil cancels the reassignment in progress.
func (o *Operator) Reassign(topic *actor.Topic, partition int32, replicas []int32) error {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Version, req.TimeoutMillis = reassignVersion, int32(o.client.CallTimeout.Milliseconds())
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{
		{Topic: topic.Spec.Name, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: partition, Replicas: replicas}}},
	}
	resp, err := ask[*kmsg.AlterPartitionAssignmentsResponse](o, req)
	if err != nil {
		topic.Moved(partition, replicas, false, 0)
		return err
	}
	what := fmt.Sprintf("move %s/%d to %v", topic.Spec.Name, partition, replicas)
	if err := codeError(what, resp.ErrorCode, resp.ErrorMessage); err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		topic.Moved(partition, replicas, false, 0)
		return errors.Join(errNoResponse, err)
	}
	one := &resp.Topics[0].Partitions[0]
	topic.Moved(partition, replicas, true, one.ErrorCode)
	return codeError(what, one.ErrorCode, one.ErrorMessage)
}

// ElectPreferred elects the preferred leader of each partition of a topic, where possible.
func (o *Operator) ElectPreferred(topic *actor.Topic) error {
	req := kmsg.NewPtrElectLeadersRequest()
	o.client.SetVersion(req, actor.AnyVersion)
	req.TimeoutMillis = int32(o.client.CallTimeout.Milliseconds())
	t := kmsg.ElectLeadersRequestTopic{Topic: topic.Spec.Name}
	for number := range topic.Partitions() {
		t.Partitions = append(t.Partitions, number)
	}
	req.Topics = append(req.Topics, t)
	resp, err := ask[*kmsg.ElectLeadersResponse](o, req)
	if err != nil {
		return err
	}
	err = codeError("elect preferred leaders of "+topic.Spec.Name, resp.ErrorCode, nil)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = errors.Join(err, codeError(fmt.Sprintf("elect %s/%d", t.Topic, p.Partition), p.ErrorCode, p.ErrorMessage))
		}
	}
	return err
}

// metadataFeature is the feature that UpdateFeatures updates.
const metadataFeature = "metadata.version"

// UpdateFeatures requests the current metadata version, which changes nothing. If unknown is true,
// it requests an unsupported version, which must be rejected.
func (o *Operator) UpdateFeatures(unknown bool) error {
	req := kmsg.NewPtrApiVersionsRequest()
	req.Version, req.ClientSoftwareName, req.ClientSoftwareVersion = 3, "sim", "1"
	resp, err := ask[*kmsg.ApiVersionsResponse](o, req)
	if err != nil {
		return err
	}
	update := kmsg.UpdateFeaturesRequestFeatureUpdate{Feature: metadataFeature, UpgradeType: 1}
	for _, f := range resp.FinalizedFeatures {
		if f.Name == metadataFeature {
			update.MaxVersionLevel = f.MaxVersionLevel
		}
	}
	if unknown {
		update.MaxVersionLevel, update.UpgradeType, update.AllowDowngrade = 1, 2, true
	}
	if err = o.updateFeature(update); unknown && err == nil {
		o.client.Env.Recorder.Fail(o.client.Env.Name, fmt.Sprintf("%s %d was accepted, but no node supports that version", metadataFeature, update.MaxVersionLevel))
	}
	return err
}

// DisableFeature downgrades a feature to the level 0.
func (o *Operator) DisableFeature(name string) error {
	return o.updateFeature(kmsg.UpdateFeaturesRequestFeatureUpdate{Feature: name, UpgradeType: 2, AllowDowngrade: true})
}

func (o *Operator) updateFeature(update kmsg.UpdateFeaturesRequestFeatureUpdate) error {
	req := kmsg.NewPtrUpdateFeaturesRequest()
	o.client.SetVersion(req, actor.AnyVersion)
	req.TimeoutMillis, req.FeatureUpdates = int32(o.client.CallTimeout.Milliseconds()), append(req.FeatureUpdates, update)
	resp, err := ask[*kmsg.UpdateFeaturesResponse](o, req)
	if err != nil {
		return err
	}
	what := fmt.Sprintf("set %s to %d", update.Feature, update.MaxVersionLevel)
	err = codeError(what, resp.ErrorCode, resp.ErrorMessage)
	for _, r := range resp.Results {
		err = errors.Join(err, codeError(what, r.ErrorCode, r.ErrorMessage))
	}
	return err
}

// Replicas returns a partition's replicas and its ISR, or nil if no node reports them.
func (o *Operator) Replicas(topic *actor.Topic, partition int32) (all, inSync []int32) {
	req := &kmsg.MetadataRequest{Version: actor.MetadataByID, Topics: []kmsg.MetadataRequestTopic{{TopicID: topic.ID}}}
	resp, err := ask[*kmsg.MetadataResponse](o, req)
	if err != nil {
		return nil, nil
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.Partition == partition {
				return p.Replicas, p.ISR
			}
		}
	}
	return nil, nil
}

// AbortOpen aborts all open transactions of a partition without their coordinators (KIP-664). It first
// calls announce for each of them.
func (o *Operator) AbortOpen(topic *actor.Topic, partition int32, announce func(producer int64, epoch int16)) error {
	o.client.Refresh([]*actor.Topic{topic})
	_, l := o.client.Lead(topic, partition)
	if l == nil {
		return errNoResponse
	}
	name, partitions := topic.Spec.Name, []int32{partition}
	call := l.RoundTrip(&kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: name, Partitions: partitions}}}, o.client.CallTimeout)
	if call.Err != nil {
		return call.Err
	}
	described := call.Resp.(*kmsg.DescribeProducersResponse).Topics[0].Partitions[0]
	req := &kmsg.WriteTxnMarkersRequest{Version: 1}
	for _, p := range described.ActiveProducers {
		if p.CurrentTxnStartOffset >= 0 {
			announce(p.ProducerID, int16(p.ProducerEpoch))
			req.Markers = append(req.Markers, kmsg.WriteTxnMarkersRequestMarker{
				ProducerID: p.ProducerID, ProducerEpoch: int16(p.ProducerEpoch), CoordinatorEpoch: p.CoordinatorEpoch,
				Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: name, Partitions: partitions}},
			})
		}
	}
	if len(req.Markers) == 0 {
		return codeError("describe producers", described.ErrorCode, described.ErrorMessage)
	}
	call = l.RoundTrip(req, o.client.CallTimeout)
	err := call.Err
	if err == nil {
		for _, m := range call.Resp.(*kmsg.WriteTxnMarkersResponse).Markers {
			err = cmp.Or(err, codeError("abort", m.Topics[0].Partitions[0].ErrorCode, nil))
		}
	}
	return err
}
