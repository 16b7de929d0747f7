// Package api defines the operator's custom resources. The file install/crds.yaml is generated from
// these types and their comments.
package api

//go:generate go test . -run TestDefinitions -rewrite

import (
	"bytes"
	"encoding/json"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/moldau/moldau/internal/client/declare/resource"
)

// KindCluster is the kind of a Cluster.
const KindCluster = "KafkaCluster"

// The labels, annotations and finalizer that users see on their resources.
const (
	// LabelCluster names the cluster of a topic, user, connector, pod or volume claim.
	LabelCluster = resource.Group + "/cluster"
	// AnnotationPause set to "true" stops the reconciliation of a resource.
	AnnotationPause = resource.Group + "/pause-reconciliation"
	// AnnotationDeletionPolicy set to Delete makes the deletion of a KafkaTopic delete its topic.
	AnnotationDeletionPolicy = resource.Group + "/deletion-policy"
	// AnnotationDeletedTopic lets a KafkaTopic continue after the deletion of the topic with the given ID.
	AnnotationDeletedTopic = resource.Group + "/deleted-topic"
	// Each change of one of these annotations of a cluster is a request.
	AnnotationRestart         = resource.Group + "/restart"
	AnnotationRenew           = resource.Group + "/renew-certificate"
	AnnotationReplaceCA       = resource.Group + "/replace-ca"
	AnnotationReplaceClientCA = resource.Group + "/replace-client-ca"
	// Finalizer delays the deletion of a resource until the operator has cleaned up.
	Finalizer = resource.Group + "/cleanup"
)

// Delete is the deletion policy that deletes data together with its resource.
const Delete = "Delete"

// The types of conditions.
const (
	ConditionReady     = "Ready"     // the resource matches its specification
	ConditionAvailable = "Available" // the cluster has a broker and an active controller
	ConditionWarning   = "Warning"   // a part of the specification has no effect
)

// Object is a custom resource with a spec of type S and a status of type T. The spec stays
// undecoded, so that one invalid resource cannot prevent the listing of all others.
type Object[S, T any] struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`
	Spec              json.RawMessage `json:"spec,omitempty"`
	Status            T               `json:"status,omitzero"`
}

// List is a list of custom resources.
type List[S, T any] struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitzero"`
	Items           []Object[S, T] `json:"items"`
}

// Cluster is a KafkaCluster.
type Cluster = Object[ClusterSpec, ClusterStatus]

// ManagedStatus is the status of a topic, a user or a connector.
type ManagedStatus struct {
	// ObservedGeneration is the generation of the spec that the conditions describe.
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`
	// Cluster is the KafkaCluster that has the object.
	Cluster string `json:"cluster,omitempty"`
	// Name is the name of the topic, user or connector in the cluster.
	Name string `json:"name,omitempty"`
	// ClusterID is the ID that the cluster had at the last pass.
	ClusterID string `json:"clusterID,omitempty"`
	// TopicID is the ID of the topic that a KafkaTopic manages.
	TopicID string `json:"topicID,omitempty"`
	// Secret is the Secret with the generated password or certificate of a user.
	Secret string `json:"secret,omitempty"`
	// SecretVersions identifies the versions of the Secrets whose values the cluster has.
	SecretVersions string `json:"secretVersions,omitempty"`
}

// DeepCopyObject implements runtime.Object.
func (o *Object[S, T]) DeepCopyObject() runtime.Object { return Clone(o) }

// DeepCopyObject implements runtime.Object.
func (l *List[S, T]) DeepCopyObject() runtime.Object { return Clone(l) }

// Clone returns a deep copy of a value of this package.
func Clone[T any](v *T) *T {
	text, err := json.Marshal(v)
	copied := new(T)
	if err == nil {
		err = json.Unmarshal(text, copied)
	}
	if err != nil {
		panic(fmt.Sprintf("cannot copy %T: %v", v, err)) // the value was decoded from JSON
	}
	return copied
}

// Decode decodes a spec. It rejects unknown fields.
func Decode[S any](text json.RawMessage) (*S, error) {
	spec, d := new(S), json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if len(text) == 0 {
		return spec, nil
	}
	return spec, d.Decode(spec)
}

// GroupVersion returns the API group and version of the resources.
func GroupVersion() schema.GroupVersion {
	return schema.GroupVersion{Group: resource.Group, Version: resource.Version}
}

// AddToScheme registers the resources.
func AddToScheme(s *runtime.Scheme) error {
	register[ClusterSpec, ClusterStatus](s, KindCluster)
	register[resource.TopicSpec, ManagedStatus](s, resource.KindTopic)
	register[resource.UserSpec, ManagedStatus](s, resource.KindUser)
	register[resource.ConnectorSpec, ManagedStatus](s, resource.KindConnector)
	metav1.AddToGroupVersion(s, GroupVersion())
	return nil
}

func register[S, T any](s *runtime.Scheme, kind string) {
	s.AddKnownTypeWithName(GroupVersion().WithKind(kind), &Object[S, T]{})
	s.AddKnownTypeWithName(GroupVersion().WithKind(kind+"List"), &List[S, T]{})
}

// messageMax is the maximum length of a message. Kubernetes rejects events above 1,024 bytes.
const messageMax = 1000

// Shorten cuts a message to the length that conditions and events accept.
func Shorten(message string) string {
	if len(message) <= messageMax {
		return message
	}
	return string(bytes.ToValidUTF8([]byte(message[:messageMax]), nil)) + "..."
}

// SetCondition sets a condition, and reports whether its status, reason or message has changed.
func SetCondition(conditions *[]metav1.Condition, generation int64, kind string, holds bool, reason, message string) bool {
	c := metav1.Condition{Type: kind, Status: metav1.ConditionFalse, ObservedGeneration: generation, Reason: reason, Message: Shorten(message)}
	if holds {
		c.Status = metav1.ConditionTrue
	}
	old := meta.FindStatusCondition(*conditions, kind)
	changed := old == nil || old.Status != c.Status || old.Reason != c.Reason || old.Message != c.Message
	meta.SetStatusCondition(conditions, c)
	return changed
}

// SetWarning sets the Warning condition, or removes it if the message is empty.
func SetWarning(conditions *[]metav1.Condition, generation int64, message string) {
	if message == "" {
		meta.RemoveStatusCondition(conditions, ConditionWarning)
	} else {
		SetCondition(conditions, generation, ConditionWarning, true, "NoEffect", message)
	}
}
