package kafkatools

import (
	"bufio"
	"io"
	"net"
	"os/exec"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

// Compose files rely on kafka-topics to wait until the broker is reachable.
func TestWaitsForTheBroker(t *testing.T) {
	n := node.Start(t, node.Options{})
	proxy := must(net.Listen("tcp", "127.0.0.1:0"))
	defer proxy.Close()
	warned := make(chan struct{})
	go func() {
		for conn, err := proxy.Accept(); err == nil; conn, err = proxy.Accept() {
			select {
			case <-warned:
				go forward(conn, n.Kafka)
			default:
				_ = conn.Close()
			}
		}
	}()
	cmd := exec.CommandContext(t.Context(), node.Binary(t), "kafka-topics", "--bootstrap-server", proxy.Addr().String(), "--create", "--topic", "late")
	var stdout strings.Builder
	cmd.Stdout = &stdout
	stderr := bufio.NewReader(must(cmd.StderrPipe()))
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	warning, _ := stderr.ReadString('\n')
	close(warned)
	if err := cmd.Wait(); err != nil || !strings.HasSuffix(warning, "; retrying\n") || stdout.String() != "Created topic late.\n" {
		t.Errorf("got %v, %q and %q", err, warning, stdout.String())
	}
}

func forward(client net.Conn, address string) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	go func() { _, _ = io.Copy(client, server) }()
	_, _ = io.Copy(server, client)
}
