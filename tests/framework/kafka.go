package framework

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/apachekafka"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

const (
	// kafkaTimeout limits the start and the shutdown of a JVM on a busy host.
	kafkaTimeout = 5 * time.Minute
	// kafkaLogBytesMax limits the end of the log that a failed test prints.
	kafkaLogBytesMax = 10_000
)

// StartKafka starts a cluster of Apache Kafka. It makes the test heavy, and skips it if Java or Maven is missing.
func StartKafka(t testing.TB, config Config) Cluster {
	t.Helper()
	return start(t, config, launchKafka)
}

type kafkaProcess struct {
	address string
	cmd     *exec.Cmd
	exited  chan struct{}
}

func launchKafka(c *cluster, n Node) process {
	t := c.t
	t.Helper()
	sharedHost := []string{
		"log.cleaner.dedupe.buffer.size=4000000",
		fmt.Sprint("initial.broker.registration.timeout.ms=", kafkaTimeout.Milliseconds()),
	}
	cmd, err := kafkajvm.Server(t).Prepare(filepath.Join(t.TempDir(), "server.properties"), apachekafka.Node{
		ID: n.ID, Address: n.Address, Controllers: []string{c.controller}, LogDirs: n.LogDirs,
		Properties: append(sharedHost, c.properties(n)...),
	})
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p := &kafkaProcess{address: n.Address, cmd: cmd, exited: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // ProcessState has the result
		close(p.exited)
	}()
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("end of the log of Kafka's node %d:\n%s", n.ID, log.Bytes()[max(0, log.Len()-kafkaLogBytesMax):])
		}
	})
	return p
}

func (p *kafkaProcess) awaitReady() error {
	ctx, cancel := context.WithTimeout(context.Background(), kafkaTimeout)
	defer cancel()
	return wait.Until(ctx, func() error {
		select {
		case <-p.exited:
			return wait.Abort(fmt.Errorf("the JVM has exited: %s", p.cmd.ProcessState))
		default:
			return requestVersions(p.address)
		}
	})
}

// requestVersions returns nil if a broker responds to ApiVersions, which needs no authentication. Kafka can
// accept connections before it responds.
func requestVersions(address string) error {
	conn, err := net.DialTimeout("tcp", address, time.Second)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return err
	}
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.ApiVersionsRequest{}, 1)); err != nil {
		return err
	}
	_, err = conn.Read(make([]byte, 4096))
	return err
}

func (p *kafkaProcess) Kill() {
	_ = p.cmd.Process.Kill() // it may have exited
	<-p.exited
}

func (p *kafkaProcess) Stop() error {
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	select {
	case <-p.exited:
		return nil
	case <-time.After(kafkaTimeout):
		return fmt.Errorf("the JVM did not exit within %s of SIGTERM", kafkaTimeout)
	}
}
