package kafkajvm

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// startTimeout is how long a broker may take to listen.
const startTimeout = 2 * time.Minute

// StartServer runs a combined broker and controller until the test ends. protocol is the security
// protocol of the client listener. The properties in more may list additional listeners.
func StartServer(t testing.TB, protocol string, more ...string) (client, controller string) {
	t.Helper()
	jars := Server(t)
	client, controller = freeAddr(t), freeAddr(t)
	dir := t.TempDir()
	settings := filepath.Join(dir, "server.properties")
	additional := func(name string) (value string) {
		for _, property := range more {
			if rest, ok := strings.CutPrefix(property, name+"="); ok {
				value += "," + rest
			}
		}
		return value
	}
	text := strings.Join(append(more,
		"process.roles=broker,controller",
		"node.id=1",
		"controller.quorum.voters=1@"+controller,
		"listeners=PLAINTEXT://"+client+",CONTROLLER://"+controller+additional("listeners"),
		"controller.listener.names=CONTROLLER",
		"listener.security.protocol.map=PLAINTEXT:"+protocol+",CONTROLLER:PLAINTEXT"+additional("listener.security.protocol.map"),
		"log.dirs="+filepath.Join(dir, "data"),
		"offsets.topic.replication.factor=1",
		"offsets.topic.num.partitions=1",
		"transaction.state.log.replication.factor=1",
		"transaction.state.log.min.isr=1",
		"transaction.state.log.num.partitions=1",
		"share.coordinator.state.topic.replication.factor=1",
		"share.coordinator.state.topic.min.isr=1",
		"share.coordinator.state.topic.num.partitions=1",
		"group.initial.rebalance.delay.ms=0",
		"",
	), "\n")
	if err := os.WriteFile(settings, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	jars.Run(t, "", "kafka.tools.StorageTool", "format", "-t", "AAAAAAAAAAAAAAAAAAAAAQ", "-c", settings)
	cmd := jars.Command("kafka.Kafka", settings)
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited
		<-ended
		if text := log.String(); t.Failed() {
			t.Logf("end of Kafka's log:\n%s", text[max(0, len(text)-10_000):])
		}
	})
	for deadline := time.Now().Add(startTimeout); ; {
		conn, err := net.DialTimeout("tcp", client, time.Second)
		if err == nil {
			_ = conn.Close()
			return client, controller
		}
		select {
		case err := <-ended:
			ended <- err
			t.Fatalf("Kafka exited: %v\n%s", err, log.String())
		case <-time.After(100 * time.Millisecond):
		}
		if time.Now().After(deadline) {
			t.Fatalf("Kafka is not listening after %s", startTimeout)
		}
	}
}

// freeAddr returns an unused local address.
func freeAddr(t testing.TB) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return fmt.Sprint(l.Addr())
}
