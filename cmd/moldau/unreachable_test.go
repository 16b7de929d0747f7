package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/testkit/ports"
)

// needAdvertised lists commands that must reach all brokers, a coordinator, a leader or the
// controller. The commands in needSeedOnly work with the seed broker alone.
var (
	needAdvertised = []string{
		"topic create new", "topic delete u", "produce t", "consume t -e", "consume t -e -g g", "group list", "group describe g",
		"txn list", "txn describe x", "config describe broker 1", "config alter broker 1 -c num.io.threads=3",
	}
	needSeedOnly = []string{
		"topic list", "topic describe t", "config describe topic t", "config describe broker", "config alter topic t -c retention.ms=1000",
		"user list", "quota list", "cluster status", "cluster nodes", "cluster quorum",
	}
)

// A node in a container or behind port forwarding may advertise an address that is unreachable or
// unresponsive. Every command that fails because of this names the address.
func TestAdvertisedAddressIsNamed(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	data := t.TempDir() + "/data"
	n := startNode(t, data)
	for _, topic := range []string{"t", "u"} {
		n.expect("stderr: produced 1 record to "+topic+"\n", "a\n", "produce", topic)
	}
	n.expect("a\n", "", "consume", "t", "-e", "-g", "g")
	n.stop()
	for _, c := range []struct{ advertised, why string }{
		{ports.Address(t), "cannot connect to %s (advertised by the cluster): connection refused"},
		{silent.Addr().String(), "no response from %s (advertised by the cluster)"},
		{blackhole(t), "cannot connect to %s (advertised by the cluster): timed out"},
	} {
		n := startNode(t, data, "--advertise", c.advertised)
		want := fmt.Sprintf(c.why, c.advertised)
		var all sync.WaitGroup
		for i, line := range slices.Concat(needAdvertised, needSeedOnly) {
			all.Go(func() {
				// On a busy host, even a healthy broker may exceed a short timeout.
				for limit := time.Second; ; limit *= 2 {
					got := n.cli("a\n", append(split(line), "--timeout", limit.String())...)
					succeeded := i >= len(needAdvertised) && !strings.Contains(got, "exit")
					if succeeded || strings.Contains(got, want) && strings.HasSuffix(got, "exit 1\n") {
						return
					}
					if limit > 16*time.Second {
						t.Errorf("%s: got %swant %s", line, got, want)
						return
					}
				}
			})
		}
		all.Wait()
		n.stop()
	}
}

// closeOnWrite closes a command's output as soon as the command writes to stderr.
type closeOnWrite struct {
	bytes.Buffer
	output io.Closer
}

func (e *closeOnWrite) Write(b []byte) (int, error) {
	_ = e.output.Close()
	return e.Buffer.Write(b)
}

// When a broker does not respond, consume reports this and keeps waiting.
func TestConsumeReportsStalledBroker(t *testing.T) {
	fake := fakeCluster(t, 1)
	release := make(chan struct{})
	defer close(release)
	fake.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		<-release
		return nil, errors.New("the test ends"), true
	})
	address := fake.ListenAddrs()[0]
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	errs := &closeOnWrite{output: reader}
	status := run([]string{"consume", "t", "-b", address, "--timeout", "1s"}, strings.NewReader(""), writer, errs, func(string) string { return "" })
	if want := "moldau: no response from " + address + "; waiting\n"; status != clikit.ExitOK || errs.String() != want {
		t.Errorf("status %d, got %s", status, errs.String())
	}
}

// The error names a broker that accepts a request but does not respond.
func TestSilentBrokerIsNamed(t *testing.T) {
	fake := fakeCluster(t, 1)
	release := make(chan struct{})
	defer close(release)
	fake.ControlKey(int16(kmsg.CreateTopics), func(kmsg.Request) (kmsg.Response, error, bool) {
		<-release
		return nil, errors.New("the test ends"), true
	})
	address := fake.ListenAddrs()[0]
	got := invoke(map[string]string{"MOLDAU_BROKERS": address}, "", "topic", "create", "new", "--timeout", "1s")
	if !strings.Contains(got, "timed out") || !strings.Contains(got, "(no response from "+address+")") {
		t.Errorf("got %s", got)
	}
}
