package registry

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
)

// instance is a running registry.
type instance struct {
	url  string
	stop func() error
}

func newCluster(t testing.TB) *kfake.Cluster {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return cluster
}

// start runs a registry against a cluster. Settings have the form name=value.
func start(t testing.TB, brokers string, set ...string) *instance {
	t.Helper()
	i, err := launch(t, brokers, new(net.Dialer).DialContext, set...)
	if err != nil {
		t.Fatal(err)
	}
	return i
}

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// launch runs a registry that connects through the given dialer. It returns an error if the
// registry exits before it is ready.
func launch(t testing.TB, brokers string, dial dialer, set ...string) (*instance, error) {
	t.Helper()
	def := Service()
	given := []properties.Property{{Name: "bootstrap.servers", Value: brokers}, {Name: "listeners", Value: "http://127.0.0.1:0"}}
	for _, text := range set {
		name, value, _ := strings.Cut(text, "=")
		given = append(given, properties.Property{Name: name, Value: value})
	}
	settings, _, err := service.Load(&def, given)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ready, ended := make(chan string, 1), make(chan error, 1)
	go func() {
		ended <- service.Run(ctx, &def, settings, service.Edges{
			Life: context.Background(), Clock: sysclock.New(), Entropy: sysclock.Entropy{}, Dial: dial,
			Listen:   func(address string) (net.Listener, error) { return net.Listen("tcp", address) },
			ReadFile: os.ReadFile, Logger: slog.New(slog.DiscardHandler), Hostname: "machine", Told: func(url string) { ready <- url },
		})
	}()
	i := &instance{stop: func() error { cancel(); err := <-ended; ended <- err; return err }}
	t.Cleanup(func() { _ = i.stop() })
	select {
	case i.url = <-ready:
		return i, nil
	case err := <-ended:
		ended <- err
		return nil, err
	}
}

// call sends a request and returns the status and the response body.
func (i *instance) call(t testing.TB, method, path, body string) (int, string) {
	t.Helper()
	req, err := http.NewRequest(method, i.url+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	kind := ""
	if body != "" {
		kind = "application/vnd.schemaregistry.v1+json"
	}
	return i.send(t, req, kind)
}

// send sends a request with the given content type.
func (i *instance) send(t testing.TB, req *http.Request, kind string) (int, string) {
	t.Helper()
	if kind != "" {
		req.Header.Set("Content-Type", kind)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	reply, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(reply)
}

var timestamps = regexp.MustCompile(`"ts":\d+`)

// TestAPI runs the cases in testdata/api. Each case has a method and a path, followed by the
// request body. A body that starts with "schema: " holds a schema's text, which is converted to a
// JSON string, and further fields on the following lines.
func TestAPI(t *testing.T) {
	datadriven.Walk(t, "testdata/api", func(t *testing.T, path string) {
		r := start(t, newCluster(t).ListenAddrs()[0])
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			request, body, _ := strings.Cut(d.Input, "\n")
			method, target, _ := strings.Cut(request, " ")
			status, reply := r.call(t, method, target, requestBody(t, body))
			return fmt.Sprintf("%d %s\n", status, timestamps.ReplaceAllString(reply, `"ts":T`))
		})
	})
}

func requestBody(t testing.TB, input string) string {
	text, ok := strings.CutPrefix(input, "schema: ")
	if !ok {
		return input
	}
	text, more, _ := strings.Cut(text, "\n")
	quoted, err := json.Marshal(text)
	if err != nil {
		t.Fatal(err)
	}
	body := `{"schema":` + string(quoted)
	if more = strings.TrimSpace(more); more != "" {
		body += "," + more
	}
	return body + "}"
}

const someSchema = `{"schema":"{\"type\":\"record\",\"name\":\"R%d\",\"fields\":[]}"}`

// One of two instances is the leader. The follower forwards changes, and its later responses
// include them. When the leader stops, the follower takes over and continues the ID sequence.
func TestTwoInstances(t *testing.T) {
	brokers := newCluster(t).ListenAddrs()[0]
	both := []*instance{start(t, brokers), start(t, brokers)}
	for i := range 10 {
		at := both[i%2]
		status, reply := at.call(t, "POST", fmt.Sprintf("/subjects/s%d/versions", i), fmt.Sprintf(someSchema, i))
		if status != http.StatusOK {
			t.Fatalf("%d: %d %s", i, status, reply)
		}
		if status, reply := at.call(t, "GET", fmt.Sprintf("/subjects/s%d/versions/1", i), ""); status != http.StatusOK {
			t.Errorf("the instance that acknowledged schema %d does not return it: %d %s", i, status, reply)
		}
	}
	_, before := both[1].call(t, "GET", "/schemas", "")
	if err := both[0].stop(); err != nil {
		t.Error(err)
	}
	status, reply := both[1].call(t, "POST", "/subjects/late/versions", fmt.Sprintf(someSchema, 99))
	if status != http.StatusOK {
		t.Fatalf("after the other one stopped: %d %s", status, reply)
	}
	if _, after := both[1].call(t, "GET", "/schemas?subjectPrefix=s", ""); after != before {
		t.Errorf("before\n%s\nafter\n%s", before, after)
	}
	third := start(t, brokers)
	if _, there := third.call(t, "GET", "/schemas?subjectPrefix=s", ""); there != before {
		t.Errorf("a new instance has\n%s\nwant\n%s", there, before)
	}
}
