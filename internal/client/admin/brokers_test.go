package admin

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/usergroups"
)

func connectToFake(t *testing.T, properties map[string]string, opts ...kfake.Opt) (*kfake.Cluster, *Client) {
	t.Helper()
	cluster, err := kfake.NewCluster(opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return cluster, connectTo(t, cluster, properties)
}

func connectTo(t *testing.T, cluster *kfake.Cluster, properties map[string]string) *Client {
	t.Helper()
	connector, err := NewConnector(Config{Seeds: cluster.ListenAddrs(), Timeout: time.Minute, Properties: properties})
	if err != nil {
		t.Fatal(err)
	}
	client, err := connector.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// During a rolling change of the groups claim, the result must not depend on the broker that is asked.
func TestGroupDenialsOfMixedClusters(t *testing.T) {
	const brokers = 3
	withClaim := func(count int32) *Client {
		cluster, client := connectToFake(t, nil, kfake.NumBrokers(brokers))
		cluster.ControlKey(int16(kmsg.ApiVersions), func(req kmsg.Request) (kmsg.Response, error, bool) {
			cluster.KeepControl()
			if !usergroups.Marked(&req.(*kmsg.ApiVersionsRequest).UnknownTags) || cluster.CurrentNode() >= count {
				return nil, nil, false
			}
			resp := req.ResponseKind().(*kmsg.ApiVersionsResponse)
			usergroups.Mark(&resp.UnknownTags)
			return resp, nil, true
		})
		return client
	}
	clusters := []*Client{withClaim(0), withClaim(1), withClaim(brokers)}
	const none, all = 0, 2
	denial := []acl.Rule{{Principal: "Group:temps", Permission: acl.Deny}}
	for from, source := range clusters {
		for to, target := range clusters {
			for range brokers {
				got, err := LosesGroupDenials(t.Context(), source, target, denial)
				if err != nil || got != (from != none && to != all) {
					t.Errorf("from cluster %d to cluster %d: got %t, %v", from, to, got, err)
				}
			}
		}
	}
}

// A command opens further connections after its first login.
func TestLaterThrottledLoginsAreRepeated(t *testing.T) {
	for message, want := range map[string]error{"[1a]: Too many connects": nil, "[1a]: Access denied": kerr.SaslAuthenticationFailed} {
		for name, operation := range map[string]func(*Client) error{
			"the controller": func(c *Client) error {
				_, err := c.adm.CreateTopic(t.Context(), 1, 1, nil, "orders")
				return err
			},
			"one broker": func(c *Client) error {
				_, err := c.broker(0).Request(t.Context(), kmsg.NewPtrCreateTopicsRequest())
				return err
			},
		} {
			cluster, client := connectToFake(t, map[string]string{
				"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
				"sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";`,
			}, kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "a", "b"))
			_, err := client.BrokerIDs(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			var rejected atomic.Bool
			cluster.ControlKey(int16(kmsg.SASLAuthenticate), func(req kmsg.Request) (kmsg.Response, error, bool) {
				rejected.Store(true)
				resp := req.ResponseKind().(*kmsg.SASLAuthenticateResponse)
				resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
				resp.ErrorMessage = &message
				return resp, nil, true
			})
			err = operation(client)
			if !errors.Is(err, want) || !rejected.Load() {
				t.Errorf("%s, %s: got %v, want %v (rejected: %t)", name, message, err, want, rejected.Load())
			}
		}
	}
}
