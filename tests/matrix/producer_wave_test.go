package matrix

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/shell"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// wave is a set of concurrent runs that have the same fault of the cluster.
type wave struct {
	ctx     context.Context
	runs    []*producerRun
	arrived sync.WaitGroup // the runs that have not reached the fault
	exposed sync.WaitGroup // the runs whose sends have not met the fault
	started chan struct{}  // closed when the fault has started
	killed  chan struct{}  // closed when the victim has been killed
	over    chan struct{}  // closed when the cluster has recovered
}

// runWave executes the runs, and deletes their topics.
func (s *producerSite) runWave(t *testing.T, fault clusterFault, runs []*producerRun) {
	t.Helper()
	must(t, "spread the transaction coordinators", s.spreadCoordinators)
	w := &wave{ctx: t.Context(), runs: runs}
	w.started = make(chan struct{})
	w.killed = make(chan struct{})
	w.over = make(chan struct{})
	var running sync.WaitGroup
	var topics []string
	for _, r := range runs {
		s.runs++
		r.name = fmt.Sprintf("s%d-r%d", r.history.seed, s.runs)
		r.site = s
		r.wave = w
		r.tap = newTap()
		w.arrived.Add(1)
		w.exposed.Add(1)
		r.arrived = sync.OnceFunc(w.arrived.Done)
		r.exposed = sync.OnceFunc(w.exposed.Done)
		topics = append(topics, r.topicNames()...)
		running.Go(r.execute)
	}
	s.injectFault(t, w, fault)
	running.Wait()
	must(t, "delete the topics", func(ctx context.Context) error { return s.deleteTopics(ctx, topics...) })
}

// spreadCoordinators returns the victim's share of the transactional IDs to it after an earlier fault.
func (s *producerSite) spreadCoordinators(ctx context.Context) error {
	return wait.Until(ctx, func() error {
		list, err := s.describeTopic(ctx, 1, "__transaction_state")
		for _, p := range list {
			if p.Leader != p.Replicas[0] || len(p.ISR) < len(p.Replicas) {
				_, err = request[*kmsg.ElectLeadersResponse](ctx, s, 1, kmsg.NewPtrElectLeadersRequest())
				return errors.Join(err, fmt.Errorf("a partition of the transaction log is %+v", p))
			}
		}
		return err
	})
}

func must(t *testing.T, what string, action func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	err := action(ctx)
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

func (s *producerSite) injectFault(t *testing.T, w *wave, fault clusterFault) {
	t.Helper()
	start := sync.OnceFunc(func() { close(w.started) })
	release := sync.OnceFunc(func() { close(w.killed) })
	// The runs and the proxy must also continue if the test fails.
	defer close(w.over)
	defer release()
	defer start()
	w.arrived.Wait()
	switch fault {
	case expiry:
		must(t, "expire the producers", func(ctx context.Context) error { return s.expireProducers(ctx, w.runs) })
	case fullDisk:
		ballast := filepath.Join(s.disks[victim-1], "ballast")
		must(t, "fill the disk", func(ctx context.Context) error { return s.fillDisk(ctx, ballast) })
		start()
		w.exposed.Wait()
		must(t, "free the disk", func(context.Context) error { return os.Remove(ballast) })
		if s.isKafka { // a full disk is a failed disk to Kafka
			s.cluster.Kill(victim)
			s.cluster.Restart(victim)
		}
	case crash:
		start()
		w.exposed.Wait()
		s.cluster.Kill(victim)
		release()
		s.cluster.Restart(victim)
	}
}

// expireProducers makes the partitions of the runs forget the producers that have no open transaction. No send is
// in flight, because no broker recognizes a retry from a producer that has expired.
func (s *producerSite) expireProducers(ctx context.Context, runs []*producerRun) error {
	err := s.setProducerExpiration(ctx, "1")
	if err != nil {
		return err
	}
	for _, r := range runs {
		for i := range r.history.partitions {
			idle := func(p activeProducer) bool { return p.CurrentTxnStartOffset < 0 }
			err := s.awaitProducers(ctx, r.address(i), idle)
			if err != nil {
				return err
			}
		}
	}
	return s.setProducerExpiration(ctx, "86400000")
}

func (s *producerSite) setProducerExpiration(ctx context.Context, ms string) error {
	const name = "producer.id.expiration.ms"
	client := <-s.admins
	defer func() { s.admins <- client }()
	admin := kadm.NewClient(client)
	return wait.Until(ctx, func() error {
		_, err := admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: name, Value: &ms}})
		if err != nil {
			return err
		}
		brokers, err := admin.DescribeBrokerConfigs(ctx, 1, 2, victim)
		for _, b := range brokers {
			err = errors.Join(err, b.Err)
			for _, c := range b.Configs {
				if c.Key == name && c.MaybeValue() != ms {
					return fmt.Errorf("broker %s has %s=%s", b.Name, name, c.MaybeValue())
				}
			}
		}
		return err
	})
}

// fillDisk takes the victim's free space as another program would, and writes records until the victim fails one.
func (s *producerSite) fillDisk(ctx context.Context, path string) error {
	topic := fmt.Sprint("ballast-", s.runs)
	err := s.createTopic(ctx, topic, [][]int32{{victim}})
	if err != nil {
		return err
	}
	filler := produce{codec: kgo.NoCompression(), records: []record{{value: make([]byte, segmentBytes/4)}}}
	batch, err := encodeBatch(filler, session{id: -1, epoch: -1, sequence: -1}, 0)
	if err != nil {
		return err
	}
	write := func() error {
		req := kmsg.NewPtrProduceRequest()
		list := []kmsg.ProduceRequestTopicPartition{{Records: batch}}
		req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: list}}
		resp, err := request[*kmsg.ProduceResponse](ctx, s, victim, req)
		if err != nil {
			return err
		}
		code := resp.Topics[0].Partitions[0].ErrorCode
		return wait.Expect(code == 0, "the victim responds with %s", codeName(code))
	}
	err = wait.Until(ctx, write)
	if err != nil {
		return err
	}
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	defer file.Close()
	for err == nil {
		_, err = file.Write(batch)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		return err
	}
	return wait.Until(ctx, func() error { return wait.Expect(write() != nil, "the victim still accepts records") })
}

// mountSmallDisk returns the path of a new file system in memory. It exists in the mount namespace of a process
// that exits with the test.
func mountSmallDisk(t *testing.T) string {
	t.Helper()
	if runtime.GOOS != "linux" {
		peer.LeaveOut(t, "small disks", "they need Linux")
	}
	dir := t.TempDir()
	const script = `mount -t tmpfs -o size=512m none "$0" && echo && exec cat`
	words := append(strings.Fields(shell.PrivateMounts), "sh", "-c", script, dir)
	holder := exec.Command(words[0], words[1:]...)
	lifeline, inErr := holder.StdinPipe()
	out, outErr := holder.StdoutPipe()
	err := errors.Join(inErr, outErr, holder.Start())
	if err == nil {
		t.Cleanup(func() {
			lifeline.Close()
			_ = holder.Wait() // a failure has skipped the test
		})
		_, err = bufio.NewReader(out).ReadString('\n')
	}
	if err != nil {
		peer.LeaveOut(t, "small disks", "they need unshare and user namespaces: "+err.Error())
	}
	return fmt.Sprintf("/proc/%d/root%s", holder.Process.Pid, dir)
}
