package kafkatools

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/secure"
	"github.com/moldau/moldau/tests/framework"
)

// timeout limits each wait. It is generous, because a busy host must not fail a test.
const timeout = 2 * time.Minute

// cluster is a running cluster with the variables of its scenarios.
type cluster struct {
	variables map[string]string
	connector *admin.Connector
	client    *adminclient.Client
	nodes     *node.Cluster // nil unless there are three nodes
	isKafka   bool
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// clusters returns a function that starts the cluster for a scenario when it is first needed.
func clusters(t *testing.T, start framework.Starter) func(*scenario) *cluster {
	one := sync.OnceValue(func() *cluster { return startNode(t, start) })
	three := sync.OnceValue(func() *cluster {
		nodes := node.StartCluster(t)
		c := connect(t, map[string]string{"BROKER": nodes.Node(1).Kafka, "CONTROLLER": nodes.Node(1).Controller})
		c.nodes, c.variables["TWO"], c.variables["THREE"] = nodes, nodes.Node(2).Data, nodes.Node(3).Data
		return c
	})
	return func(sc *scenario) *cluster {
		if sc.three {
			return three()
		}
		return one()
	}
}

// startNode starts a single node with an authorizer and with secure listeners.
func startNode(t *testing.T, start framework.Starter) *cluster {
	dir := t.TempDir()
	v := map[string]string{"CA": filepath.Join(dir, "ca.pem"), "KEY": filepath.Join(dir, "key.pem")}
	ca := must(secure.NewAuthority(rand.Reader, "tools", time.Now(), 24*time.Hour))
	key := must(ca.Issue(rand.Reader, "admin", []string{"127.0.0.1"}, time.Now(), 24*time.Hour))
	if err := errors.Join(os.WriteFile(v["CA"], ca.Certificate(), 0o600), os.WriteFile(v["KEY"], key, 0o600)); err != nil {
		t.Fatal(err)
	}
	const login = "org.apache.kafka.common.security."
	properties := []string{
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS;User:admin;User:CN=admin",
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + v["KEY"], "ssl.truststore.type=PEM", "ssl.truststore.location=" + v["CA"],
		"listener.name.mtls.ssl.client.auth=required", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512", "delegation.token.secret.key=0123456789abcdef0123456789abcdef",
		"listener.name.sasl.plain.sasl.jaas.config=" + login + `plain.PlainLoginModule required user_admin="secret" user_eve="secret";`,
		"listener.name.sasl.scram-sha-256.sasl.jaas.config=" + login + "scram.ScramLoginModule required;",
		"listener.name.sasl.scram-sha-512.sasl.jaas.config=" + login + "scram.ScramLoginModule required;",
		"group.streams.initial.rebalance.delay.ms=0",
	}
	c := start(t, framework.Config{Listeners: map[string]string{"SASL": "SASL_SSL", "MTLS": "SSL"}, Properties: properties})
	v["BROKER"], v["CONTROLLER"] = c.Address(), c.Controller()
	maps.Copy(v, c.Node(1).Listeners)
	return connect(t, v)
}

// connect completes the variables. It creates the internal topics, so that all passes see them.
func connect(t *testing.T, v map[string]string) *cluster {
	seeds := []string{v["BROKER"]}
	c := &cluster{variables: v, connector: must(admin.NewConnector(admin.Config{Seeds: seeds, Timeout: timeout}))}
	c.client = adminclient.New(adminclient.Config{Connector: c.connector, Seeds: seeds, ClientID: "test", Timeout: timeout, RequestTimeout: timeout})
	t.Cleanup(c.client.Close)
	v["B"], v["C"], v["DEAD"] = "--bootstrap-server "+v["BROKER"], "--bootstrap-controller "+v["CONTROLLER"], deadAddress(t)
	v["DATA"] = must(adminclient.Do[*kmsg.DescribeLogDirsResponse](c.client, adminclient.To(1), &kmsg.DescribeLogDirsRequest{})).Dirs[0].Dir
	if len(v["SASL"]) > 0 {
		for kind, key := range []string{"g", "t", "g:AAAAAAAAAAAAAAAAAAAAAQ:0"} {
			req := &kmsg.FindCoordinatorRequest{CoordinatorType: int8(kind), CoordinatorKeys: []string{key}}
			wait.For(t, timeout, func() error { return c.client.Change(adminclient.Any(), req) })
		}
	}
	return c
}

// deadAddress returns the address of a listener that closes every connection.
func deadAddress(t *testing.T) string {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	context.AfterFunc(t.Context(), func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_ = conn.Close()
		}
	}()
	return l.Addr().String()
}

// settle waits until every broker has applied the metadata that the controller has committed. The
// epoch of the finalized features is the offset of a broker's metadata.
func (c *cluster) settle(t *testing.T) {
	brokers := []int32{1}
	if c.nodes != nil {
		brokers = c.nodes.Up()
	}
	var committed int64
	wait.For(t, timeout, func() error {
		resp, err := adminclient.Do[*kmsg.DescribeQuorumResponse](c.client, adminclient.Any(), &kmsg.DescribeQuorumRequest{
			Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}},
		})
		if err == nil {
			committed = resp.Topics[0].Partitions[0].HighWatermark - 1
		}
		return err
	})
	for _, id := range brokers {
		wait.For(t, timeout, func() error {
			resp, err := adminclient.Do[*kmsg.ApiVersionsResponse](c.client, adminclient.To(id), adminclient.VersionsRequest())
			if err == nil && resp.FinalizedFeaturesEpoch < committed {
				err = fmt.Errorf("broker %d is at offset %d of %d", id, resp.FinalizedFeaturesEpoch, committed)
			}
			return err
		})
	}
}

// awaitNextMetadata waits until Kafka's broker has begun another metadata update, which it does twice a
// second. The broker reports the offset of an update before it has applied the ACLs and the tokens.
func (c *cluster) awaitNextMetadata(t *testing.T) {
	offset := func() int64 {
		return must(adminclient.Do[*kmsg.ApiVersionsResponse](c.client, adminclient.To(1), adminclient.VersionsRequest())).FinalizedFeaturesEpoch
	}
	before := offset()
	wait.True(t, timeout, "the next metadata update", func() bool { return offset() > before })
}

// wipe deletes all groups and topics.
func (c *cluster) wipe(t *testing.T) {
	for _, g := range must(c.client.ListGroups()) {
		if err := c.client.DeleteGroup(g.ID); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			t.Errorf("delete group %s: %v", g.ID, err)
		}
	}
	if err := c.client.DeleteTopics(adminclient.Names(must(c.client.ListTopics(false)))); err != nil {
		t.Errorf("delete topics: %v", err)
	}
	c.settle(t)
}
