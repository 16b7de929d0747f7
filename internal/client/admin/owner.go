package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
	"github.com/moldau/moldau/internal/protocol/ownership"
)

// This file finds the settings that another tool would change back (ADR 0087).

// ErrMirrorOwns matches the error for a change that a mirror would undo.
var ErrMirrorOwns = errors.New("a mirror owns the property")

// checkOwner rejects a change of a property that a mirror copies to a mirror topic.
func (c *Client) checkOwner(ctx context.Context, r ConfigResource, changes []kadm.AlterConfig) error {
	i := slices.IndexFunc(changes, func(change kadm.AlterConfig) bool { return slices.Contains(mirrorinfo.CopiedConfigs(), change.Name) })
	if i < 0 || r.Type != kmsg.ConfigResourceTypeTopic {
		return nil
	}
	entries, _ := c.DescribeConfigs(ctx, r) // the change reports the cause of a failure
	for _, e := range entries {
		if e.Name == mirrorapi.StateConfig && mirrorapi.State(orEmpty(e.Value)).ReadOnly() {
			return detailf(ErrMirrorOwns, "a mirror copies %s of %s: change it in the source, or after the promotion", changes[i].Name, r)
		}
	}
	return nil
}

// Owners lists what the Kubernetes operator and MirrorMaker flows own in a cluster. The zero value is empty.
type Owners struct {
	// Markers holds the cluster-wide configs that start with ownership.OperatorPrefix.
	Markers map[string]bool
	// Flows holds the report of the running flow that copies a topic's properties, by remote topic.
	Flows map[string]*mirrorinfo.Report
}

// ReadOwners returns the owners that the caller may see. After an error, the result can be incomplete.
func (c *Client) ReadOwners(ctx context.Context) (Owners, error) {
	ctx, cancel := c.Bound(ctx)
	defer cancel()
	o, permitted, err := c.readMarkers(ctx)
	if !permitted {
		return o, err
	}
	reports, err := mirrorinfo.Reports(ctx, c.raw)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return o, nil
	}
	for i := range reports {
		if r := &reports[i]; len(r.Configs) > 0 && r.Running(time.Now().UnixMilli()) {
			for _, t := range r.Topics {
				o.Flows[t.Topic] = r
			}
		}
	}
	return o, err
}

// readMarkers returns what the operator owns, if the caller is permitted to see it.
func (c *Client) readMarkers(ctx context.Context) (o Owners, permitted bool, err error) {
	o = Owners{Markers: map[string]bool{}, Flows: map[string]*mirrorinfo.Report{}}
	// The permission is checked first, so that a tenant's ordinary work leaves no denials in the audit log.
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeClusterAuthorizedOperations = true
	cluster, err := req.RequestWith(ctx, c.raw)
	if IsUnsupported(err) || err == nil && cluster.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationDescribeConfigs) == 0 {
		return o, false, nil
	}
	if err != nil {
		return o, false, err
	}
	entries, err := c.DescribeConfigs(ctx, ConfigResource{Type: kmsg.ConfigResourceTypeBroker})
	if err != nil {
		return o, false, err
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name, ownership.OperatorPrefix) {
			o.Markers[e.Name] = true
		}
	}
	return o, true, nil
}

// Operator explains that the operator manages an object, or returns "". kind is that of its resource.
func (o Owners) Operator(kind, name string) string {
	if !o.Markers[ownership.OperatorObject(kind, name)] {
		return ""
	}
	return fmt.Sprintf("the Kubernetes operator manages it: change its %s resource, or annotate that with kafka.moldau.io/managed=false", kind)
}

// Flow explains that a flow copies a property of a topic, or returns "".
func (o Owners) Flow(topic, property string) string {
	flow := o.Flows[topic]
	if flow == nil || !slices.Contains(flow.Configs, property) {
		return ""
	}
	return fmt.Sprintf("the MirrorMaker flow %s copies it: change it in the source, or add it to config.properties.exclude", flow.Name)
}

// check rejects the changes that an owner would undo.
func (o Owners) check(r ConfigResource, changes []kadm.AlterConfig) error {
	for _, change := range changes {
		var owner string
		switch {
		case r.Type == kmsg.ConfigResourceTypeTopic && !ownership.IsLocal(change.Name):
			owner = cmp.Or(o.Flow(r.Name, change.Name), o.Operator("KafkaTopic", r.Name))
		case r == ConfigResource{Type: kmsg.ConfigResourceTypeBroker} && o.Markers[ownership.OperatorPrefix+change.Name]:
			owner = "the Kubernetes operator sets it: change spec.config of the KafkaCluster"
		}
		if owner != "" {
			return fmt.Errorf("cannot change %s of %s, because %s", change.Name, r, owner)
		}
	}
	return nil
}

// CheckOwners rejects a user's changes if the operator or a flow would undo them. An owner that cannot be
// read does not prevent a change, and reports when it undoes that.
func (c *Client) CheckOwners(ctx context.Context, changes []kadm.AlterConfig, resources ...ConfigResource) error {
	mayBeOwned := func(r ConfigResource) bool { return r.Type == kmsg.ConfigResourceTypeTopic || r.Name == "" }
	if len(changes) == 0 || !slices.ContainsFunc(resources, mayBeOwned) {
		return nil
	}
	owners, _ := c.ReadOwners(ctx)
	for _, r := range resources {
		if err := owners.check(r, changes); err != nil {
			return err
		}
	}
	return nil
}

// CheckDeletion rejects a user's deletion of topics that the operator would create again without their records. As in
// CheckOwners, an owner that cannot be read does not prevent it.
func (c *Client) CheckDeletion(ctx context.Context, topics ...string) error {
	owners, _, _ := c.readMarkers(ctx)
	for _, topic := range topics {
		if owners.Operator("KafkaTopic", topic) != "" {
			return fmt.Errorf("cannot delete topic %s, because the Kubernetes operator would create it again: "+
				"delete its KafkaTopic resource, or annotate that with kafka.moldau.io/managed=false", topic)
		}
	}
	return nil
}
