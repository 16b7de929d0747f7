package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
)

// awaitSend waits until a new client gets the wanted result for a record. want is nil for success.
func (o operated) awaitSend(login []kgo.Opt, topic string, want error) {
	o.t.Helper()
	Eventually(o.t, "a send to "+topic, func() error {
		client := o.client(login, kgo.RecordRetries(1))
		defer client.Close()
		ctx, cancel := context.WithTimeout(o.t.Context(), 3*dialTimeout)
		defer cancel()
		err := client.Ping(ctx)
		if err == nil {
			err = client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("tea")}).FirstErr()
		}
		if !errors.Is(err, want) {
			return fmt.Errorf("got %v, want %v", err, want)
		}
		return nil
	})
}

func operatorManagesTopics(t *testing.T, o operated) {
	o.awaitReason("kafkatopic/orders", "Ready", "")
	o.awaitConfig(admin.ConfigResource{Type: kmsg.ConfigResourceTypeTopic, Name: "orders"}, "retention.ms", "604800000")
	o.Apply(o.managedResource("KafkaTopic", "orders", "{partitions: 5, config: {retention.ms: 704800000}}") +
		o.managedResource("KafkaTopic", "rival", "{topicName: orders}") + o.managedResource("KafkaTopic", "scratch", "{}") +
		o.managedResource("KafkaTopic", "malformed", "{config: {retention.ms: {days: 1}}}"))
	o.awaitReason("kafkatopic/orders", "Ready", "")
	o.awaitReason("kafkatopic/rival", "Conflict", "orders")
	o.awaitReason("kafkatopic/malformed", "InvalidSpec", "must be a string")
	o.awaitConfig(admin.ConfigResource{Type: kmsg.ConfigResourceTypeTopic, Name: "orders"}, "retention.ms", "704800000")
	o.Apply(o.managedResource("KafkaTopic", "orders", "{partitions: 2}"))
	o.awaitReason("kafkatopic/orders", "InvalidSpec", "partitions")

	o.awaitSend(o.login("admin"), "orders", nil)
	operatorRenamesTopicResource(t, o)
	operatorReportsDeletedTopic(t, o)
	o.annotate("kafkatopic/scratch", "deletion-policy", "Delete")
	o.awaitReason("kafkatopic/scratch", "Ready", "")
	o.Await("kafkatopic/scratch", "{.metadata.finalizers[0]}", operatorGroup+"/cleanup")
	o.Kubectl("delete", "kafkatopics", "--all")
	client := kadm.NewClient(o.client(o.login("admin")))
	Eventually(t, "the topics", func() error {
		topics, err := client.ListTopics(t.Context())
		if err == nil && (topics.Has("scratch") || len(topics["orders"].Partitions) != 5) {
			err = fmt.Errorf("the topics are %v, and orders has %d partitions", topics.Names(), len(topics["orders"].Partitions))
		}
		return err
	})
}

// operatorReportsDeletedTopic deletes a managed topic with a Kafka client.
func operatorReportsDeletedTopic(t *testing.T, o operated) {
	const object = "kafkatopic/scratch"
	o.awaitReason(object, "Ready", "")
	id := o.Get(object, "{.status.topicID}")
	_, err := kadm.NewClient(o.client(o.login("admin"))).DeleteTopic(t.Context(), "scratch")
	must(t, err)
	o.annotate(object, "deleted-topic", "another") // begins a pass
	o.awaitReason(object, "TopicDeleted", "does not create it again")
	system := &Namespace{Cluster: o.Cluster, Name: operatorNamespace, t: t}
	leader, _, _ := strings.Cut(system.Get("lease/moldau-operator", "{.spec.holderIdentity}"), "_")
	metrics := system.Get("pod/"+leader, "http://{.status.podIP}:8080/metrics")
	chartRequest(t, o.HTTP(nil), "GET", metrics, "", "moldau_operator_deleted_topics 1")
	o.annotate(object, "deleted-topic", id)
	o.awaitReason(object, "Ready", "")
	if now := o.Get(object, "{.status.topicID}"); now == id {
		t.Errorf("the resource still has the ID %q of the deleted topic", now)
	}
}

// operatorRenamesTopicResource deletes a resource whose policy is Delete, while another resource names its topic.
func operatorRenamesTopicResource(t *testing.T, o operated) {
	client := o.client(o.login("admin"))
	id := func() (id kadm.TopicID) {
		Eventually(t, "the topic", func() error {
			// The client caches metadata, so the request is sent directly.
			request := kmsg.NewPtrMetadataRequest()
			request.Topics = []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("orders")}}
			response, err := request.RequestWith(t.Context(), client)
			if err != nil {
				return err
			}
			id = response.Topics[0].TopicID
			return kerr.ErrorForCode(response.Topics[0].ErrorCode)
		})
		return id
	}
	before := id()
	o.annotate("kafkatopic/orders", "deletion-policy", "Delete")
	o.Await("kafkatopic/orders", "{.metadata.finalizers[0]}", operatorGroup+"/cleanup")
	o.Kubectl("delete", "kafkatopic/orders")
	o.Apply(o.managedResource("KafkaTopic", "rival", "{topicName: orders, partitions: 5}"))
	o.awaitReason("kafkatopic/rival", "Ready", "")
	if after := id(); after != before {
		t.Fatalf("the topic was deleted: its ID was %s, and is %s", before, after)
	}
}

func operatorManagesConnectors(t *testing.T, o operated) {
	const connector = "kafkaconnector/orders-to-file"
	moldau := func(args ...string) (string, error) {
		return o.TryKubectl(slices.Concat([]string{"exec", "demo-1", "--", "moldau", "connector"}, args, []string{
			"--connect=https://demo-connect." + o.Name + ".svc.cluster.local:8083", "--tls-ca=/etc/moldau/tls/ca.crt",
			"--user=moldau-operator", "--password-file=/etc/moldau/credentials/password",
		})...)
	}
	awaitOutput := func(text string, present bool, args ...string) {
		Eventually(t, "the connector", func() error {
			out, err := moldau(args...)
			if err == nil && strings.Contains(out, text) != present {
				err = fmt.Errorf("the output of %v is %s", args, out)
			}
			return err
		})
	}
	o.awaitReason(connector, "Ready", "")
	// The connector commits an offset after it has written the record of the previous step.
	awaitOutput("kafka_offset", true, "offsets", "orders-to-file")
	o.Kubectl("patch", connector, "--type=merge", `--patch={"spec": {"state": "paused"}}`)
	awaitOutput("PAUSED", true, "status", "orders-to-file")
	o.Apply(o.managedResource("KafkaConnector", "leak", "{class: file-sink, config: {topics: orders, file: {valueFrom: {env: HOME}}}}"))
	o.awaitReason("kafkaconnector/leak", "InvalidSpec", "secretKeyRef")
	o.Kubectl("delete", "kafkaconnectors", "--all")
	awaitOutput("orders-to-file", false, "list")
}

func operatorManagesUsers(_ *testing.T, o operated) {
	o.awaitReason("kafkauser/shop", "Ready", "")
	generated := o.login("shop")
	o.awaitSend(generated, "orders", nil)
	o.awaitSend(generated, LoadTopic, kerr.TopicAuthorizationFailed)

	o.Kubectl("create", "secret", "generic", "chosen", "--from-literal=word=a long password")
	o.Apply(o.managedResource("KafkaUser", "shop", "{authentication: {type: scram-sha-512, password: {valueFrom: {secretKeyRef: {name: chosen, key: word}}}}}") +
		o.managedResource("KafkaUser", "moldau-operator", "{authentication: {type: scram-sha-512}}"))
	chosen := o.loginWith("shop", "a long password")
	o.awaitSend(generated, "orders", kerr.SaslAuthenticationFailed)
	o.awaitSend(chosen, "orders", kerr.TopicAuthorizationFailed)
	o.awaitReason("kafkauser/moldau-operator", "InvalidSpec", "reserved")

	o.Kubectl("delete", "kafkauser/shop", "kafkauser/moldau-operator", "secret/chosen")
	o.awaitSend(chosen, "orders", kerr.SaslAuthenticationFailed)
}
