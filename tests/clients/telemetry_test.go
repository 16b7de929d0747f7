package clients

import (
	"bufio"
	"bytes"
	"net/http"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/confluent"
)

// A running librdkafka client is quiet without requested metrics, and notices a later request for them.
func TestConfluentKafkaTelemetry(t *testing.T) {
	t.Parallel()
	python := confluent.Python(t)
	n := node.Start(t, node.Options{})
	subscribe := func(config string) {
		t.Helper()
		if out, err := exec.Command(node.Binary(t), "config", "alter", "client-metrics", "all", "-c", config, "-b", n.Kafka).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	subscribe("interval.ms=300") // the default is five minutes
	var errs bytes.Buffer
	client := exec.CommandContext(t.Context(), python, filepath.Join("testdata", "telemetry.py"), n.Kafka)
	client.Stderr = &errs
	out, err := client.StdoutPipe()
	if err == nil {
		err = client.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	if bufio.NewScanner(out).Scan() {
		subscribe("metrics=*")
	}
	if err := client.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, &errs)
	}
	metrics, err := httpclient.GetDocument(t.Context(), http.DefaultClient, "http://"+n.HTTP+"/metrics")
	if err != nil || !bytes.Contains(metrics, []byte("\nmoldau_client_metric{")) {
		t.Errorf("the node exports no metric of the client: %v", err)
	}
}
