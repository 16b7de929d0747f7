package gather

import (
	"encoding/json"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// Broker 0 is cut off. Only broker 1 knows that it is fenced.
func TestCutOffBrokerIsFoundThroughAnyBroker(t *testing.T) {
	var network kfake.VirtualNetwork
	cluster, err := kfake.NewCluster(kfake.ListenFn(network.Listen), kfake.Ports(1, 2), kfake.EnableSASL(), kfake.Superuser("PLAIN", "a", "b"))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	addresses := cluster.ListenAddrs()
	cluster.ControlKey(int16(kmsg.DescribeCluster), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		self := cluster.CurrentNode()
		body, err := json.Marshal(healthapi.Node{ID: self, Host: healthapi.Host{CutOff: self == 0}})
		resp := healthapi.NewResponse(body)
		resp.Version = req.GetVersion()
		for id, address := range addresses {
			host, text, _ := net.SplitHostPort(address)
			port, _ := strconv.Atoi(text)
			resp.Brokers = append(resp.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: int32(id), Host: host, Port: int32(port), IsFenced: id == 0 && self == 1})
		}
		return resp, err, true
	})
	for _, seed := range addresses {
		// The addresses work only with the client's dialer, as with TLS.
		client, err := kgo.NewClient(kgo.SeedBrokers(seed), kgo.Dialer(network.DialContext), kgo.SASL(plain.Auth{User: "a", Pass: "b"}.AsMechanism()))
		if err != nil {
			t.Fatal(err)
		}
		facts := Facts(t.Context(), Config{Client: client, Clock: sysclock.New(), Timeout: time.Minute})
		client.Close()
		if len(facts.Brokers) != 2 || !facts.Brokers[0].Fenced || !facts.Brokers[0].Host.CutOff || facts.Brokers[1].Report == nil {
			t.Errorf("through %s: %+v", seed, facts)
		}
	}
}
