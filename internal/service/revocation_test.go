package service_test

import (
	"encoding/base64"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A broker's rejection of a password counts even if a later bootstrap broker is unreachable.
func TestRejectionWithUnreachableBroker(t *testing.T) {
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "ann", "old"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	var changed atomic.Bool
	cluster.ControlKey(int16(kmsg.SASLAuthenticate), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		if !changed.Load() && strings.HasSuffix(string(req.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes), "old") {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
		return resp, nil, true
	})
	url, stop := startOn(t.Context(), t, cluster, toy(), "bootstrap.servers="+cluster.ListenAddrs()[0]+",127.0.0.1:0",
		"authentication.method=BASIC", "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="ann" password="old";`)
	status := func(password string) int {
		got, _ := call(t, "GET", url+"/count", nil, "Authorization: Basic "+base64.StdEncoding.EncodeToString([]byte("ann:"+password)))
		return got
	}
	if got := status("wrong"); got != http.StatusUnauthorized {
		t.Errorf("a wrong password: got status %d", got)
	}
	if got := status("old"); got != http.StatusOK {
		t.Fatalf("the right password: got status %d", got)
	}
	changed.Store(true)
	// The service checks a cached password again after an interval, so poll until it has.
	for began := time.Now(); status("old") != http.StatusUnauthorized; time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > 45*time.Second { // less than the lifetime of a cached caller
			t.Fatal("the old password still works")
		}
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}
