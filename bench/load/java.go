package load

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// JVM is a process that runs Kafka's ProducerPerformance tool for the Java driver.
type JVM struct {
	cmd *exec.Cmd
	in  io.Writer
	out *bufio.Scanner
	dir string
}

// StartJVM starts command, which must run java/Producers.java, and waits until it is ready. The
// process keeps its log and its payloads in dir. The caller must call Stop if the error is nil.
func StartJVM(ctx context.Context, command []string, dir string) (*JVM, error) {
	j := &JVM{cmd: exec.CommandContext(ctx, command[0], command[1:]...), dir: dir}
	log, err := os.Create(j.logFile())
	if err != nil {
		return nil, err
	}
	defer log.Close()
	j.cmd.Stderr = log
	if j.in, err = j.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := j.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	j.out = bufio.NewScanner(out)
	if err := j.cmd.Start(); err != nil {
		return nil, err
	}
	if err := j.await(); err != nil {
		j.Stop()
		return nil, err
	}
	return j, nil
}

// PID returns the process ID.
func (j *JVM) PID() int { return j.cmd.Process.Pid }

// Stop kills the process.
func (j *JVM) Stop() {
	_ = j.cmd.Process.Kill() // it may have exited
	_ = j.cmd.Wait()         // it was killed
}

func (j *JVM) logFile() string { return filepath.Join(j.dir, "producers.log") }

// await waits until the process is ready for the next load.
func (j *JVM) await() error {
	const tailBytes = 2000
	for j.out.Scan() {
		if j.out.Text() == "ready" {
			return nil
		}
	}
	log, err := os.ReadFile(j.logFile())
	return errors.Join(fmt.Errorf("the Java producers exited: %s", log[max(0, len(log)-tailBytes):]), err)
}

// produce runs a scenario. The tool only logs a failed record, so the caller must verify the logs.
func (j *JVM) produce(t Target, s Scenario, topic string, measure Measure) (Result, error) {
	count := valuesCount
	if s.Codec != "" {
		count = eventsCount
	}
	payload := filepath.Join(j.dir, "payload.json")
	if err := os.WriteFile(payload, bytes.Join(events(count, s.RecordBytes), []byte("\n")), 0o644); err != nil {
		return Result{}, err
	}
	throughput, linger := -1, lingerBulk
	if s.PerSecond > 0 {
		throughput, linger = s.PerSecond/s.producers(), s.Linger
	}
	// The tool rejects a property on its command line if the value has an equals sign, as a JAAS line does.
	config := filepath.Join(j.dir, "producer.properties")
	if err := os.WriteFile(config, []byte(strings.Join(t.JavaClient, "\n")), 0o600); err != nil {
		return Result{}, err
	}
	servers := strings.Join(t.Addrs, ",")
	producer := []string{
		"producer", "--topic", topic, "--num-records", fmt.Sprint(s.Records / int64(s.producers())),
		"--throughput", fmt.Sprint(throughput), "--payload-file", payload,
		"--command-config", config, "--command-property",
		"bootstrap.servers=" + servers, "compression.type=" + cmp.Or(s.Codec, "none"),
		fmt.Sprint("batch.size=", s.BatchBytes), fmt.Sprint("linger.ms=", linger.Milliseconds()),
		fmt.Sprint("buffer.memory=", bufferedBytesMax/s.producers()),
	}
	clients := slices.Repeat([]string{strings.Join(producer, "\t")}, s.producers())
	for i := range s.Consumers {
		consumer := append([]string{
			"consumer", topic, fmt.Sprint(s.Records),
			"bootstrap.servers=" + servers, fmt.Sprint("group.id=", topic, "-", i),
		}, t.JavaClient...)
		clients = append(clients, strings.Join(consumer, "\t"))
	}
	line := strings.Join(clients, "\v")
	return timed(s, measure, func() error {
		_, err := fmt.Fprintln(j.in, line)
		return cmp.Or(j.await(), err)
	})
}
