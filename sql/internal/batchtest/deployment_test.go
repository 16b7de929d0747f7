package batchtest

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// deployment is a broker, a SQL server and a process for Streams applications.
type deployment struct {
	t       *testing.T
	options node.Options
	broker  *node.Node
	client  *kgo.Client
	admin   *kadm.Client

	stateDir string
	sql      *node.ServiceProcess
	program  string
	apps     *exec.Cmd
	appsURL  string
}

func newDeployment(t *testing.T, program string) *deployment {
	d := &deployment{t: t, program: program, stateDir: t.TempDir()}
	// The broker keeps offsets for a minute instead of a week, so that an outage can be longer.
	flags := node.SetFlags("offsets.retention.minutes=1", "offsets.retention.check.interval.ms=1000")
	flags = append(flags, "--listen", ports.Address(t), "--controller-listen", ports.Address(t))
	d.options = node.Options{Data: filepath.Join(t.TempDir(), "data"), Listens: true, Flags: flags}
	d.broker = node.Start(t, d.options)
	var err error
	d.client, err = kgo.NewClient(kgo.SeedBrokers(d.broker.Kafka), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.UnknownTopicRetries(-1))
	must(t, err)
	t.Cleanup(d.client.Close)
	d.admin = kadm.NewClient(d.client)
	d.startProcessors()
	return d
}

func (d *deployment) startProcessors() {
	d.sql = node.StartService(d.t, "sql", d.broker.Kafka, "ksql.streams.state.dir="+d.stateDir)
	apps, log := exec.Command(d.program, d.broker.Kafka), new(bytes.Buffer)
	apps.Stderr = log
	out, err := apps.StdoutPipe()
	must(d.t, err)
	must(d.t, apps.Start())
	d.t.Cleanup(func() {
		kill(apps.Process)
		_ = apps.Wait() // it was killed
		if d.t.Failed() {
			d.t.Logf("end of the log of the applications:\n%s", log.Bytes()[max(0, log.Len()-4000):])
		}
	})
	address, err := bufio.NewReader(out).ReadString('\n')
	must(d.t, err)
	d.apps, d.appsURL = apps, "http://"+strings.TrimSpace(address)
}

func kill(p *os.Process) { _ = p.Kill() } // it may have exited

func (d *deployment) killProcessors() {
	kill(d.sql.Process)
	kill(d.apps.Process)
}

func (d *deployment) restartBroker() {
	d.broker.Kill()
	d.broker = node.Start(d.t, d.options)
}

// awaitExpiry waits until the broker has deleted the offsets of an ordinary group that stops when all others have.
func (d *deployment) awaitExpiry(topic string) {
	ctx := d.t.Context()
	wait.For(d.t, phaseTimeout, func() error {
		running, err := d.admin.ListGroups(ctx, "Stable", "PreparingRebalance", "CompletingRebalance")
		return wait.Expect(err == nil && len(running) == 0, "the groups %v have members: %v", running.Groups(), err)
	})
	offsets := kadm.Offsets{}
	offsets.AddOffset(topic, 0, 0, -1)
	must(d.t, d.admin.CommitAllOffsets(ctx, "ordinary", offsets))
	wait.For(d.t, phaseTimeout, func() error {
		left, err := d.admin.FetchOffsets(ctx, "ordinary")
		return wait.Expect(len(left) == 0, "the offsets have not expired: %v", err)
	})
}

// call sends a request with a JSON body, or a GET request for nil. into receives the response, and may be nil.
func call(ctx context.Context, url string, body, into any) error {
	method, text := http.MethodGet, []byte(nil)
	if body != nil {
		method, text = http.MethodPost, encode(body)
	}
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(text))
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err = io.ReadAll(response.Body)
	switch {
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("status %d: %s", response.StatusCode, text)
	case err != nil || into == nil:
		return err
	}
	return json.Unmarshal(text, into)
}

func (d *deployment) execute(ctx context.Context, statements string, into any) error {
	return call(ctx, d.sql.URL+"/ksql", map[string]string{"ksql": statements}, into)
}
