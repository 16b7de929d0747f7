package shell

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/dumplog"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/features"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/java/lang"
)

// load replays the records of a file and returns the root directory.
func load(path string) (directory, error) {
	f, err := dumplog.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var records []metarecord.Record
	var last batch.Header
	for at := int64(0); ; {
		h, b, err := f.Batch(at)
		if err == nil && b == nil && at == 0 {
			err = fmt.Errorf("%s contains no record batch", path)
		}
		if err != nil {
			return nil, err
		}
		if b == nil {
			break
		}
		if err := batch.CheckCRC(b); err != nil {
			return nil, fmt.Errorf("%s is corrupt at position %d: %w", path, at, err)
		}
		if at += int64(len(b)); h.IsControl() {
			continue
		}
		last = h
		if err := f.Records(h, b, func(r *batch.Record) error {
			record, _, err := metarecord.DecodeVersion(slices.Clone(r.Value))
			records = append(records, record)
			return err
		}); err != nil {
			return nil, err
		}
	}
	empty := metaimage.New("")
	img, _, err := empty.Apply(records, empty.Offset()+1, max(empty.Epoch(), 0))
	if err != nil {
		return nil, fmt.Errorf("%s is neither a checkpoint nor the first segment of a metadata log: %w", path, err)
	}
	image := imageDirectory(img)
	image["provenance"] = fmt.Sprintf("offset %d, epoch %d, time %s[UTC]", last.LastOffset(), last.LeaderEpoch, time.UnixMilli(last.MaxTimestamp).UTC().Format(time.RFC3339Nano))
	return directory{"image": image, "local": directory{"version": tool.Version, "commitId": "unknown"}}, nil
}

// child returns a subdirectory, and creates it if necessary.
func (d directory) child(name string) directory {
	if d[name] == nil {
		d[name] = directory{}
	}
	return d[name].(directory)
}

func imageDirectory(img *metaimage.Image) directory {
	d := directory{"producerIds": directory{"nextProducerId": fmt.Sprint(img.NextProducerID())}}
	for name, level := range img.Features() {
		if name == metaimage.FeatureMetadataVersion {
			d.child("features")["metadataVersion"] = "Optional[" + features.Name(level) + "]"
		} else {
			d.child("features")["finalized_"+name] = fmt.Sprint(level)
		}
	}
	configs := d.child("configs")
	kinds := map[metaimage.ResourceType]string{2: "TOPIC", 4: "BROKER", 16: "CLIENT_METRICS", 32: "GROUP", metaimage.ResourceTenant: "TENANT"}
	for key, value := range img.Configs() {
		configs.child(strings.TrimSuffix(cmp.Or(kinds[key.Type], "UNKNOWN")+":"+key.Name, ":"))[key.Key] = value.Value
	}
	addTopics(d.child("topics"), img)
	addNodes(d.child("cluster"), img)
	addSecurity(d, img)
	return d
}

func addTopics(d directory, img *metaimage.Image) {
	byName, byID := d.child("byName"), d.child("byId")
	for name, t := range img.Topics() {
		topic := directory{"name": name, "id": t.ID.String()}
		for id, p := range t.Partitions() {
			topic[fmt.Sprint(id)] = fmt.Sprintf("PartitionRegistration(replicas=%s, directories=%s, isr=%s, removingReplicas=%s, addingReplicas=%s, elr=%s, "+
				"lastKnownElr=%s, leader=%d, leaderRecoveryState=%s, leaderEpoch=%d, partitionEpoch=%d)",
				java.List(p.Replicas), java.List(p.Directories), java.List(p.ISR), java.List(p.Removing), java.List(p.Adding), java.List(p.ELR),
				java.List(p.LastKnownELR), p.Leader, enum(p.Recovery, "RECOVERED RECOVERING"), p.LeaderEpoch, p.PartitionEpoch)
		}
		byName[name], byID[t.ID.String()] = topic, topic
	}
}

// enum returns the name of a value. names lists the names from 0, separated by spaces.
func enum[T int8 | int16](value T, names string) string {
	if list := strings.Fields(names); value >= 0 && int(value) < len(list) {
		return list[value]
	}
	return "UNKNOWN"
}

// registration collects the listeners and the features of a node by name.
type registration struct{ listeners, features map[string]string }

func newRegistration() registration { return registration{map[string]string{}, map[string]string{}} }

func (r registration) listener(name, host string, port uint16, protocol int16) {
	r.listeners[name] = fmt.Sprintf("Endpoint(listenerName='%s', securityProtocol=%s, host='%s', port=%d)", name, enum(protocol, "PLAINTEXT SSL SASL_PLAINTEXT SASL_SSL"), host, port)
}

func (r registration) feature(name string, low, high int16) {
	if r.features[name] = fmt.Sprintf("%s: %d", name, low); high != low {
		r.features[name] += fmt.Sprintf("-%d", high)
	}
}

func (r registration) String() string {
	join := func(m map[string]string) string { return strings.Join(slices.Sorted(maps.Values(m)), ", ") }
	return fmt.Sprintf("listeners=[%s], supportedFeatures={%s}", join(r.listeners), join(r.features))
}

func addNodes(d directory, img *metaimage.Image) {
	brokers, controllers := d.child("brokers"), d.child("controllers")
	for id, b := range img.Brokers() {
		r, rack, cordoned := newRegistration(), "Optional.empty", "null"
		for _, e := range b.EndPoints {
			r.listener(e.Name, e.Host, e.Port, e.SecurityProtocol)
		}
		for _, f := range b.Features {
			r.feature(f.Name, f.MinSupportedVersion, f.MaxSupportedVersion)
		}
		if b.Rack != nil {
			rack = "Optional[" + *b.Rack + "]"
		}
		if b.CordonedLogDirs != nil {
			cordoned = java.List(b.CordonedLogDirs)
		}
		brokers[fmt.Sprint(id)] = fmt.Sprintf("BrokerRegistration(id=%d, epoch=%d, incarnationId=%s, %s, rack=%s, fenced=%t, inControlledShutdown=%t, "+
			"isMigratingZkBroker=%t, directories=%s, cordonedDirectories=%s)",
			id, b.BrokerEpoch, b.IncarnationID, r, rack, b.Fenced, b.InControlledShutdown, b.IsMigratingZkBroker, java.List(b.LogDirs), cordoned)
	}
	for id, c := range img.Controllers() {
		r := newRegistration()
		for _, e := range c.EndPoints {
			r.listener(e.Name, e.Host, e.Port, e.SecurityProtocol)
		}
		for _, f := range c.Features {
			r.feature(f.Name, f.MinSupportedVersion, f.MaxSupportedVersion)
		}
		controllers[fmt.Sprint(id)] = fmt.Sprintf("ControllerRegistration(id=%d, incarnationId=%s, zkMigrationReady=%t, %s)", id, c.IncarnationID, c.ZkMigrationReady, r)
	}
}

// addSecurity adds ACLs, quotas, credentials and tokens. It omits the keys from which passwords could
// be guessed.
func addSecurity(d directory, img *metaimage.Image) {
	acls, quotas, scram, tokens := d.child("acls").child("byId"), d.child("clientQuotas"), d.child("scram"), d.child("delegationToken")
	for id, e := range img.AccessControlEntries() {
		acls[id.String()] = fmt.Sprintf("StandardAcl[resourceType=%s, resourceName=%s, patternType=%s, principal=%s, host=%s, operation=%s, permissionType=%s]",
			enum(e.ResourceType, "UNKNOWN ANY TOPIC GROUP CLUSTER TRANSACTIONAL_ID DELEGATION_TOKEN USER"), e.ResourceName,
			enum(e.PatternType, "UNKNOWN ANY MATCH LITERAL PREFIXED"), e.Principal, e.Host,
			enum(e.Operation, "UNKNOWN ANY ALL READ WRITE CREATE DELETE ALTER DESCRIBE CLUSTER_ACTION DESCRIBE_CONFIGS ALTER_CONFIGS IDEMPOTENT_WRITE CREATE_TOKENS DESCRIBE_TOKENS TWO_PHASE_COMMIT"),
			enum(e.PermissionType, "UNKNOWN ANY DENY ALLOW"))
	}
	escape := strings.NewReplacer(`\`, `\\`, "(", `\(`, ")", `\)`)
	for q := range img.Quotas() {
		var parts []string
		for _, e := range q.Entity {
			parts = append(parts, strings.Replace(e.EntityType, "client-id", "clientId", 1)+"("+escape.Replace(*cmp.Or(e.EntityName, new(string)))+")")
		}
		quotas.child(strings.Join(slices.Sorted(slices.Values(parts)), "_"))[q.Key] = lang.Double(q.Value)
	}
	scram["SCRAM-SHA-256"], scram["SCRAM-SHA-512"] = directory{}, directory{}
	for c := range img.Scrams() {
		scram.child(enum(c.Mechanism, "UNKNOWN SCRAM-SHA-256 SCRAM-SHA-512"))[c.Name] =
			fmt.Sprintf("ScramCredentialData(salt=[redacted], storedKey=[redacted], serverKey=[redacted], iterations=%d)", c.Iterations)
	}
	for id, t := range img.Tokens() {
		tokens[id] = fmt.Sprintf("DelegationTokenData(tokenId=%s, owner=%s, tokenRequester=%s, renewers=%s, issueTimestamp=%d, maxTimestamp=%d, expiryTimestamp=%d)",
			id, t.Owner, t.Requester, java.List(t.Renewers), t.IssueTimestamp, t.MaxTimestamp, t.ExpirationTimestamp)
	}
}
