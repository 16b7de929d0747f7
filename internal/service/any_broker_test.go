package service_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/service"
)

// The clients here do not give up on the frozen broker, so only another broker can make a check succeed.
func TestChecksPassAFrozenBroker(t *testing.T) {
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "ann", "secret"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	check := func(w http.ResponseWriter, r *http.Request) {
		caller := service.CallerOf(r.Context())
		caller.ForgetOperations()
		_, topicErr := caller.May(r.Context(), kmsg.ACLOperationRead, "one")
		_, describeErr := caller.MayDescribeCluster(r.Context())
		_, alterErr := caller.MayAlterCluster(r.Context())
		fmt.Fprint(w, topicErr, describeErr, alterErr)
	}
	def := service.Definition{
		Name: "toy", CallerOptions: []kgo.Opt{kgo.RequestTimeoutOverhead(15 * time.Minute)},
		Run: func(ctx context.Context, h *service.Host) error {
			h.Ready()
			return h.Serve(ctx, http.HandlerFunc(check))
		},
	}
	life, kill := context.WithTimeout(t.Context(), time.Minute)
	defer kill()
	seeds := fmt.Sprint("bootstrap.servers=", frozen.Addr(), ",", cluster.ListenAddrs()[0])
	url, stop := startOn(life, t, cluster, def, seeds,
		"authentication.method=BASIC", "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required `+
			`username="ann" password="secret";`)
	for range 3 { // the client takes the brokers in turn
		login := base64.StdEncoding.EncodeToString([]byte("ann:secret"))
		status, body := call(t, "GET", url, nil, "Authorization: Basic "+login)
		if status != http.StatusOK || body != "<nil> <nil> <nil>" {
			t.Fatalf("got %d %s", status, body)
		}
	}
	err = stop()
	if err != nil {
		t.Error(err)
	}
}
