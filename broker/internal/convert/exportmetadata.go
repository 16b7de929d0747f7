package convert

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// The values of metadata.version that introduced a field or a record.
const (
	versionTokens      = 14 // delegation tokens; SCRAM credentials are older
	versionDirectories = 17
	versionCordoned    = 30
)

// checkpoint returns the metadata as a Kafka checkpoint, and reports what Kafka cannot take over.
func (ex *exporter) checkpoint(img *metaimage.Image, voters []raftmeta.Peer) (file []byte, err error) {
	if img.MetadataVersion() == 0 {
		return nil, fmt.Errorf("node %d has no metadata yet: start the cluster, and stop it again", ex.Settings.NodeID)
	}
	to := origin{Features: maps.Collect(img.Features())}
	if e := img.Entry(originKey); e != nil {
		to = origin{}
		if err := json.Unmarshal(e.Value, &to); err != nil {
			return nil, fmt.Errorf("metadata entry %s: %w", originKey, err)
		}
	}
	// The internal topics have records that Kafka cannot update at a lower level of these features.
	for _, name := range []string{metaimage.FeatureTransactionVersion, metaimage.FeatureGroupVersion} {
		if level := img.Feature(name); level > to.Features[name] {
			to.Features[name] = level
		}
	}
	version := to.Features[metaimage.FeatureMetadataVersion]
	for r := range img.Records() {
		if _, ok := r.Type().VersionAt(version); !ok && (r.Type() == metarecord.TypeDelegationToken || r.Type() == metarecord.TypeUserScramCredential) {
			version = versionTokens
			ex.report.warn("metadata.version is raised to 3.6, because the cluster has SCRAM users or delegation tokens")
		}
	}
	records := []metarecord.Record{&metarecord.FeatureLevel{Name: metaimage.FeatureMetadataVersion, FeatureLevel: version}}
	for _, name := range slices.Sorted(maps.Keys(to.Features)) {
		if name != metaimage.FeatureMetadataVersion {
			records = append(records, &metarecord.FeatureLevel{Name: name, FeatureLevel: to.Features[name]})
		}
	}
	ex.checkFeatures(img)
	for r := range img.Records() {
		if r = ex.exportRecord(img, r, version, to.MinInsync); r != nil {
			records = append(records, r)
		}
	}
	enc := metarecord.NewCheckpointEncoder(img.Epoch(), ex.Clock.Wall(), version)
	if dynamic := ex.dynamicVoters(img, voters); dynamic != nil {
		file = enc.AddVoters(file, dynamic)
	}
	for _, r := range records {
		if file, err = enc.Add(file, r); err != nil {
			return nil, err
		}
	}
	return enc.Finish(file), nil
}

// checkFeatures reports the features in use that Kafka does not have.
func (ex *exporter) checkFeatures(img *metaimage.Image) {
	if t := img.TopicByName(kafka.OffsetsTopicName); t != nil && !t.KafkaHash {
		ex.report.reject("topic %s assigns groups to partitions as Moldau 0.1.0 did, so Kafka would not find their offsets: copy the topics and groups with a mirror", t.Name)
	}
	for _, r := range img.Rules() {
		if r.DeniesGroup() {
			ex.report.reject("Kafka would ignore the ACL (%s), because it has no user groups: replace it with ACLs for users", r)
		} else if r.ForGroup() {
			ex.report.warn("the ACL (%s) has no effect in Kafka, which has no user groups", r)
		}
	}
	seen := map[string]bool{}
	for e := range img.Entries("") {
		switch kind, _, _ := strings.Cut(e.Key, "/"); {
		case seen[kind] || e.Key == originKey || kind == "store" || kind == "quorum" || kind == "state-topic":
		case kind == "users": // only Moldau creates a first user
		case kind == "backup":
			seen[kind] = true
			ex.report.warn("Kafka does not continue the cluster's backups")
		case kind == "keys":
			if seen[kind] = true; ex.MasterKey == nil {
				ex.report.reject("%s", encryptedProblem)
			}
		default:
			seen[kind] = true
			ex.report.reject("the metadata has the entry %s of a feature that Kafka does not have: stop using the feature", e.Key)
		}
	}
}

// exportRecord returns a record without Moldau's additions, or nil if Kafka does not need it. It
// does not modify the image.
func (ex *exporter) exportRecord(img *metaimage.Image, record metarecord.Record, version int16, staticMinInsync string) metarecord.Record {
	switch r := record.(type) {
	case *metarecord.FeatureLevel, *metarecord.NoOp, *metarecord.RegisterController:
		return nil
	case *metarecord.Topic:
		return &metarecord.Topic{Name: r.Name, TopicID: r.TopicID}
	case *metarecord.RegisterBroker:
		b := *r
		b.Fenced, b.InControlledShutdown, b.ReplicaEnds = true, false, nil
		b.Demotion = 0
		b.Features = []metarecord.BrokerFeature{{Name: metaimage.FeatureMetadataVersion, MinSupportedVersion: version, MaxSupportedVersion: version}}
		if version < versionDirectories {
			b.LogDirs = nil
		}
		if version < versionCordoned {
			b.CordonedLogDirs = nil
		}
		return &b
	case *metarecord.Partition:
		p := *r
		if p.ISR = eligible(r); len(p.ISR) == 0 {
			ex.report.reject("partition %s-%d has no replica with all committed records: elect a leader with 'moldau topic elect'", img.Topic(r.TopicID).Name, r.PartitionID)
		}
		p.Leader, p.LeaderEpoch, p.PartitionEpoch = metaimage.NoLeader, p.LeaderEpoch+1, p.PartitionEpoch+1
		p.EligibleLeaderReplicas, p.LastKnownELR, p.Doubtful, p.Directories = nil, nil, nil, nil
		p.PlannedLeader, p.DeletedBelow, p.DeletedEpoch = nil, 0, 0
		if version >= versionDirectories {
			p.Directories = assignedDirectories(r)
		}
		return &p
	case *metarecord.Config:
		return ex.exportConfig(img, r, staticMinInsync)
	}
	return record
}

// eligible returns the replicas that Kafka may elect. Kafka does not know that a replica is
// doubtful, so such a replica is eligible only if it is the longest of only doubtful replicas.
func eligible(r *metarecord.Partition) []int32 {
	doubtful := func(b int32) bool {
		return slices.ContainsFunc(r.Doubtful, func(d metarecord.DoubtfulReplica) bool { return d.BrokerID == b })
	}
	for _, members := range [][]int32{r.ISR, r.EligibleLeaderReplicas} {
		if intact := slices.DeleteFunc(slices.Clone(members), doubtful); len(intact) > 0 {
			return intact
		}
	}
	if len(r.Doubtful) == 0 {
		return nil
	}
	return []int32{slices.MaxFunc(r.Doubtful, func(a, b metarecord.DoubtfulReplica) int {
		return cmp.Or(cmp.Compare(a.LastEpoch, b.LastEpoch), cmp.Compare(a.End, b.End))
	}).BrokerID}
}

// exportConfig drops Moldau's own properties. A derived min.insync.replicas becomes an override,
// unless the topic inherits the same value in Kafka.
func (ex *exporter) exportConfig(img *metaimage.Image, r *metarecord.Config, staticMinInsync string) metarecord.Record {
	owner := metaimage.Resource{Type: metaimage.ResourceType(r.ResourceType), Name: r.ResourceName}
	_, dynamicDefault := img.Config(metaimage.Resource{Type: metaimage.ResourceBroker}, r.Name)
	switch {
	case owner.Type == metaimage.ResourceTenant:
		if problem := fmt.Sprintf("Kafka cannot enforce the limits of %s: delete the tenant", ownerOf(owner)); !slices.Contains(ex.report.Problems, problem) {
			ex.report.reject("%s", problem)
		}
		return nil
	case r.Name == mirrorapi.StateConfig && mirrorapi.State(*r.Value).ReadOnly():
		ex.report.reject("%s is a read-only mirror topic: run 'moldau mirror promote' first", ownerOf(owner))
		return nil
	case r.Derived && (r.Name != minInsync || dynamicDefault || *r.Value == staticMinInsync):
		return nil
	case owner.Type == metaimage.ResourceTopic && (strings.HasPrefix(r.Name, "remote.") || strings.HasPrefix(r.Name, "local.retention.")):
		if r.Name == tiering && isTrue(*r.Value) {
			ex.report.warn("%s loses its tiered storage, and each replica stores all records", ownerOf(owner))
		}
		return nil
	case strings.HasPrefix(r.Name, "moldau."), schemaapi.IsProperty(r.Name):
		if r.Name != durability && !strings.HasPrefix(r.Name, mirrorapi.ConfigPrefix) {
			ex.report.warn("%s loses the property %s, which Kafka does not have", ownerOf(owner), r.Name)
		}
		return nil
	}
	return &metarecord.Config{ResourceType: r.ResourceType, ResourceName: r.ResourceName, Name: r.Name, Value: r.Value}
}

// dynamicVoters returns the voters for a dynamic quorum (KIP-853). It returns nil if
// controller.quorum.voters lists the voters.
func (ex *exporter) dynamicVoters(img *metaimage.Image, voters []raftmeta.Peer) (out []batch.KRaftVoter) {
	if static := ex.Settings.Voters; len(static) > 0 {
		same := len(static) == len(voters)
		for _, v := range static {
			same = same && slices.ContainsFunc(voters, func(p raftmeta.Peer) bool { return p.Node == v.ID })
		}
		if !same {
			ex.report.reject("controller.quorum.voters does not list the current voters, which are %v: correct the property on all nodes", voters)
		}
		return nil
	}
	for _, v := range voters {
		voter := batch.KRaftVoter{ID: v.Node, DirectoryID: v.Directory, MaxVersion: 1}
		if c := img.Controller(v.Node); c != nil {
			for _, e := range c.EndPoints {
				voter.Endpoints = append(voter.Endpoints, batch.KRaftEndpoint{Name: e.Name, Host: e.Host, Port: e.Port})
			}
		}
		if len(voter.Endpoints) == 0 {
			ex.report.reject("the address of voter %d is unknown: set controller.quorum.voters on all nodes", v.Node)
		}
		out = append(out, voter)
	}
	return out
}
