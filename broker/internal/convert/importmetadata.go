package convert

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strconv"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/internal/protocol/extension"
)

const (
	// metadataVersionMin is 3.3-IV3, the oldest metadata.version whose records Moldau reads.
	metadataVersionMin = 7
	// originKey is the key of the metadata entry that holds the origin.
	originKey = extension.EntryImportOrigin

	minInsync   = "min.insync.replicas"
	durability  = "moldau.durability"
	tiering     = "remote.storage.enable"
	shareTopic  = "__share_group_state"
	zkMigrating = 1 // values of ZkMigrationStateRecord
	zkPreparing = 2
)

// Imported reports whether a cluster was imported from Kafka.
func Imported(img *metaimage.Image) bool { return img.Entry(originKey) != nil }

// origin is the state of the Kafka cluster that an export restores.
type origin struct {
	// Features holds the finalized feature levels, including metadata.version.
	Features map[string]int16
	// MinInsync is the static min.insync.replicas of the brokers.
	MinInsync string
}

// layersOf returns the sources of a topic's properties.
func layersOf(img *metaimage.Image, set *config.Broker, topic string) config.Layers {
	return config.Layers{
		Topic:         img.ExplicitConfigs(metaimage.Resource{Type: metaimage.ResourceTopic, Name: topic}),
		Broker:        img.ExplicitConfigs(metaimage.Resource{Type: metaimage.ResourceBroker, Name: strconv.Itoa(int(set.NodeID))}),
		DefaultBroker: img.ExplicitConfigs(metaimage.Resource{Type: metaimage.ResourceBroker}),
		Static:        set.Static,
	}
}

// checkMetadata reports everything in Kafka's metadata that Moldau cannot take over.
func checkMetadata(img *metaimage.Image, set *config.Broker, report *Report) {
	if img.MetadataVersion() == 0 && img.NumBrokers() > 0 {
		report.reject("the cluster has no finalized metadata.version: upgrade it to 3.3 or later with kafka-features.sh")
	}
	for name, level := range img.Features() {
		supported := controller.SupportedFeatures()
		i := slices.IndexFunc(supported, func(f controller.FeatureRange) bool { return f.Name == name })
		switch {
		case name == metaimage.FeatureKRaftVersion:
		case name == metaimage.FeatureMetadataVersion && level < metadataVersionMin:
			report.reject("metadata.version is %d: upgrade it to 3.3 or later with kafka-features.sh", level)
		case i < 0 || level > supported[i].Max:
			report.reject("feature %s has level %d, which is not supported: use a newer version of Moldau", name, level)
		}
	}
	for record := range img.Records() {
		if r, ok := record.(*metarecord.ZkMigrationState); ok && (r.ZkMigrationState == zkMigrating || r.ZkMigrationState == zkPreparing) {
			report.reject("the migration from ZooKeeper is incomplete: finalize it with Kafka")
		}
	}
	for key, value := range img.Configs() {
		checkConfig(key, value.Value, report)
	}
	if img.TopicByName(shareTopic) != nil && !config.ResolveTopic(layersOf(img, set, shareTopic)).Compact {
		report.warn("topic %s is not compacted and will grow: set cleanup.policy=compact after every share group has consumed from all of its partitions on Moldau", shareTopic)
	}
	if set.IsController && mixed.HasMoldauBroker(img) {
		report.Problems = append(report.Problems, mixed.SwitchProblems(img)...)
	}
	if set.IsController && !set.IsBroker {
		for name := range img.Topics() {
			if config.ResolveTopic(layersOf(img, set, name)).MinInsyncReplicas == 0 {
				report.reject("topic %s inherits %s from the brokers' properties: add their value to this controller's properties (Kafka's default is 1)", name, minInsync)
				break
			}
		}
	}
}

// checkConfig reports a dynamic property that would lose its effect.
func checkConfig(key metaimage.ConfigKey, value string, report *Report) {
	var err error
	owner := ownerOf(key.Resource)
	switch key.Type {
	case metaimage.ResourceTopic:
		if err = config.ValidateTopic(key.Key, value); key.Key == tiering && isTrue(value) {
			report.reject("%s has records in Kafka's remote storage, which Moldau cannot read: copy the topic with a mirror, or disable %s", owner, tiering)
		}
	case metaimage.ResourceBroker:
		err = config.ValidateBroker(key.Key, value, key.Name == "")
	case metaimage.ResourceGroup:
		err = config.ValidateGroup(key.Key, value)
	}
	switch {
	case errors.Is(err, config.ErrUnknown):
		report.warn("%s: property %s has no effect in Moldau", owner, key.Key)
	case errors.Is(err, config.ErrFixed):
		report.reject("%s: %v: move the property to the brokers' properties files, and delete it with kafka-configs.sh", owner, err)
	case err != nil:
		report.reject("%s: %v: change or delete the property with kafka-configs.sh", owner, err)
	}
}

func isTrue(value string) bool {
	return config.ResolveTopic(config.Layers{Topic: config.Map{tiering: value}}).Tier.Enable
}

// ownerOf names a resource in a message.
func ownerOf(r metaimage.Resource) string {
	switch r.Type {
	case metaimage.ResourceTopic:
		return "topic " + r.Name
	case metaimage.ResourceGroup:
		return "group " + r.Name
	case metaimage.ResourceTenant:
		return "tenant " + r.Name
	case metaimage.ResourceClientMetrics:
		return "client metrics subscription " + r.Name
	}
	if r.Name == "" {
		return "the default configuration of the brokers"
	}
	return "broker " + r.Name
}

// importedImage converts Kafka's metadata. The result has the next epoch. It has the same offset, or the next
// one if brokers are running, because they ignore an image at their own offset.
func importedImage(m *kafkaMetadata, set *config.Broker) (*metaimage.Image, error) {
	img := m.image
	static, _ := set.Static.Get(minInsync)
	from := origin{Features: map[string]int16{}, MinInsync: cmp.Or(static, "1")}
	var records []metarecord.Record
	for _, f := range controller.BootstrapFeatures() {
		r := &metarecord.FeatureLevel{Name: f.Name, FeatureLevel: f.Level}
		if f.Name == metaimage.FeatureMetadataVersion {
			r = metaimage.LevelNewest.Record(f.Level)
		}
		records = append(records, r)
	}
	offset := img.Offset()
	switches := mixed.HasMoldauBroker(img)
	if switches {
		offset++
		records = append(records, img.SwitchRecord(metaimage.Switch{Stage: metaimage.Switched, Offset: offset}))
	}
	for record := range img.Records() {
		switch r := record.(type) {
		case *metarecord.FeatureLevel:
			from.Features[r.Name] = r.FeatureLevel
		case *metarecord.RegisterController, *metarecord.ZkMigrationState: // the controllers register again
		case *metarecord.Topic:
			r.KafkaHash = r.Name == kafka.OffsetsTopicName
			records = append(append(records, r), derivedConfigs(img, set, r.Name, from.MinInsync, switches)...)
		case *metarecord.Partition:
			r.Directories = assignedDirectories(r)
			records = append(records, r)
		default:
			records = append(records, r)
		}
	}
	for _, v := range m.voters { // no property has the addresses of a dynamic quorum
		r := &metarecord.RegisterController{ControllerID: v.ID}
		for _, e := range v.Endpoints {
			r.EndPoints = append(r.EndPoints, metarecord.ControllerEndpoint{Name: e.Name, Host: e.Host, Port: e.Port})
		}
		records = append(records, r)
	}
	value, err := json.Marshal(from)
	if err != nil {
		return nil, err
	}
	loader := metaimage.NewLoader(img.ClusterID())
	for _, r := range append(records, &metarecord.NoOp{Entries: []metarecord.Entry{{Key: originKey, Version: 1, Value: value}}}) {
		if err := loader.Add(r); err != nil {
			return nil, err
		}
	}
	return loader.Image(offset, img.Epoch()+1), nil
}

// derivedConfigs returns the properties that Moldau's controller writes when it creates a topic.
// min.insync.replicas keeps the value that it had in Kafka, because Moldau's default is a majority.
func derivedConfigs(
	img *metaimage.Image, set *config.Broker, topic, staticMinInsync string, switches bool,
) (records []metarecord.Record) {
	layers := layersOf(img, set, topic)
	inherited, _ := layers.DefaultBroker.Get(minInsync)
	for _, p := range append(config.CreationConfigs(layers), config.Property{Name: minInsync, Value: cmp.Or(inherited, staticMinInsync)}) {
		switch {
		case p.Name != durability:
		case switches: // until the finalization
			p.Value = kafka.DurabilityOS.String()
		case kafka.IsAlwaysSynced(topic):
			p.Value = kafka.DurabilitySync.String()
		}
		if _, explicit := layers.Topic.Get(p.Name); !explicit {
			records = append(records, &metarecord.Config{ResourceType: int8(metaimage.ResourceTopic), ResourceName: topic, Name: p.Name, Value: &p.Value, Derived: true})
		}
	}
	return records
}

// assignedDirectories returns one directory for each replica. Kafka and Moldau reserve different
// IDs for a directory that is unknown or lost, and only the zero ID means unknown to both.
func assignedDirectories(r *metarecord.Partition) []kafka.UUID {
	dirs := make([]kafka.UUID, len(r.Replicas))
	copy(dirs, r.Directories)
	for i, d := range dirs {
		if d[len(d)-1] = 0; d.IsZero() {
			dirs[i] = kafka.UUID{}
		}
	}
	return dirs
}
