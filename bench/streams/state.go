package streams

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/bench/proc"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	stateRecordBytes = 1000
	// noiseBytes is the size of the random data that values are sliced from, which makes them
	// incompressible.
	noiseBytes = 4 << 20
	// takeOverTimeout is longer than any session timeout.
	takeOverTimeout = 2 * time.Minute
	// A process is idle if it uses less than idleMax of CPU time in idleFor.
	idleFor = time.Second
	idleMax = 200 * time.Millisecond
)

// Restored is the time until a state store was available.
type Restored struct {
	System     string  `json:"system"`
	What       string  `json:"what"`
	Bytes      int64   `json:"bytes"`
	Seconds    float64 `json:"seconds"`
	CPUSeconds float64 `json:"cpu_s"`
}

// Restore measures how long a new instance takes to restore its state and resume processing. It
// then measures how long a standby takes to take over after that instance stops.
func (c Config) Restore(ctx context.Context, bytes int64) (results []Restored, err error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Server.Addr), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(20_000))
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	if _, err := kadm.NewClient(cl).CreateTopics(ctx, comparePartitions, 1, nil, "updates"); err != nil {
		return nil, err
	}
	sent := int64(0)
	for _, system := range c.systems() {
		x := &restoring{Config: c, cl: cl, system: system, bytes: bytes, sent: sent}
		err := x.run(ctx)
		if results = append(results, x.results...); err != nil {
			return results, err
		}
		if err := x.remove(ctx); err != nil {
			return results, err
		}
		sent = x.sent
	}
	return results, nil
}

// settle waits until all writes are flushed and the processes are idle. A store keeps compacting
// its files after the last record.
func settle(programs ...*peer.Server) error {
	used := func() (sum time.Duration, err error) {
		for _, s := range programs {
			p, err := proc.Real().Process(s.PID)
			if err != nil {
				return 0, err
			}
			sum += p.CPU
		}
		return sum, nil
	}
	syscall.Sync()
	return wait.Every(progressTimeout, 0, func() error {
		before, err := used()
		if err != nil {
			return err
		}
		time.Sleep(idleFor)
		after, err := used()
		if err == nil && after-before > idleMax*time.Duration(len(programs)) {
			err = fmt.Errorf("the processes still use %s of CPU time in %s", after-before, idleFor)
		}
		return err
	})
}

type restoring struct {
	Config
	cl      *kgo.Client
	system  string
	bytes   int64
	sent    int64 // number of input records
	results []Restored
}

// changelog returns the changelog topic. The application and its store are both named latest.
func (x *restoring) changelog() string { return x.system + "-latest-latest-changelog" }

func (x *restoring) stateDir() string { return filepath.Join(x.Data, x.system+"-latest") }

// write fills the changelog with distinct keys in random order.
func (x *restoring) write(ctx context.Context) error {
	compacted, later := "compact", "86400000"
	config := map[string]*string{"cleanup.policy": &compacted, "min.compaction.lag.ms": &later}
	if _, err := kadm.NewClient(x.cl).CreateTopic(ctx, comparePartitions, 1, config, x.changelog()); err != nil {
		return err
	}
	noise, rng := make([]byte, noiseBytes+stateRecordBytes), rand.New(rand.NewPCG(1, 1))
	for i := range noise {
		noise[i] = byte(rng.Uint32())
	}
	return fill(ctx, x.cl, x.changelog(), x.bytes/stateRecordBytes, func(_ int64, r *kgo.Record) {
		r.Key, r.Value = fmt.Appendf(nil, "%016x", rng.Uint64()), noise[rng.IntN(noiseBytes):][:stateRecordBytes]
	})
}

// remove frees disk space for the other library.
func (x *restoring) remove(ctx context.Context) error {
	_, err := kadm.NewClient(x.cl).DeleteTopic(ctx, x.changelog())
	return errors.Join(err, os.RemoveAll(x.stateDir()))
}

func (x *restoring) run(ctx context.Context) error {
	adm := kadm.NewClient(x.cl)
	if err := x.write(ctx); err != nil {
		return err
	}
	if err := x.input(ctx); err != nil {
		return err
	}
	if err := settle(x.Server); err != nil {
		return err
	}
	one, err := x.program(x.system, "latest", filepath.Join(x.stateDir(), "1"), 1)
	if err != nil {
		return err
	}
	defer one.Kill()
	_, cpu, err := x.reach(ctx, adm, one, x.system+"-latest", "updates", x.sent)
	if err != nil {
		return err
	}
	if err := x.report(Restored{System: x.system, What: "restored", Bytes: x.bytes, Seconds: time.Since(one.Exec).Seconds(), CPUSeconds: cpu.Seconds()}); err != nil {
		return err
	}
	two, err := x.program(x.system, "latest", filepath.Join(x.stateDir(), "2"), 1)
	if err != nil {
		return err
	}
	defer two.Kill()
	if err := two.Await(progressTimeout, progressEvery, func() error { return standbyCaughtUp(two.Log()) }); err != nil {
		return err
	}
	if err := settle(x.Server, one, two); err != nil {
		return err
	}
	return x.takeOver(ctx, adm, one, two)
}

// standbyCaughtUp checks in an instance's log that it has caught up on all state stores. Kafka
// Streams counts the last transaction marker of a changelog as one record of lag.
func standbyCaughtUp(log string) error {
	at := strings.LastIndex(log, "states=")
	var states, behind int64
	if _, err := fmt.Sscanf(log[max(0, at):], "states=%d behind=%d\n", &states, &behind); err != nil {
		return fmt.Errorf("the instance has not reported its state stores yet: %w", err)
	}
	if states != comparePartitions || behind > comparePartitions {
		return fmt.Errorf("the instance has %d of %d state stores, with a lag of %d records", states, comparePartitions, behind)
	}
	return nil
}

// takeOver stops an instance while records arrive, and measures the longest time from a record to
// its commit.
func (x *restoring) takeOver(ctx context.Context, adm *kadm.Client, one, two *peer.Server) error {
	ctx, cancel := context.WithTimeout(ctx, takeOverTimeout)
	defer cancel()
	p, err := proc.Real().Process(two.PID)
	if err != nil {
		return err
	}
	times := make([]time.Time, x.sent/comparePartitions)
	done := make([]int64, comparePartitions)
	for i := range done {
		done[i] = int64(len(times))
	}
	stopped := make(chan error, 1)
	go func() { stopped <- one.Stop() }()
	longest, ended := time.Duration(0), false
	for open := true; open; {
		if !ended {
			times = append(times, time.Now())
			if err := x.input(ctx); err != nil {
				return err
			}
		}
		offsets, err := adm.FetchOffsets(ctx, x.system+"-latest")
		if err != nil {
			return err
		}
		open = !ended
		for p := range done {
			at, _ := offsets.Lookup("updates", int32(p))
			for ; done[p] < at.At; done[p]++ {
				longest = max(longest, time.Since(times[done[p]]))
			}
			open = open || done[p] < int64(len(times))
		}
		select {
		case err := <-stopped:
			if ended = true; err != nil {
				return err
			}
		case <-two.Ended():
			return fmt.Errorf("%s ended: %s", two.Name, two.Log())
		case <-ctx.Done():
			return fmt.Errorf("%s did not take over: %w\n%s", two.Name, ctx.Err(), two.Log())
		case <-time.After(progressEvery):
		}
	}
	now, err := proc.Real().Process(two.PID)
	if err != nil {
		return err
	}
	return x.report(Restored{System: x.system, What: "taken over", Bytes: x.bytes, Seconds: longest.Seconds(), CPUSeconds: (now.CPU - p.CPU).Seconds()})
}

func (x *restoring) report(r Restored) error {
	x.results = append(x.results, r)
	return x.Emit(r)
}

// input sends a record to each partition.
func (x *restoring) input(ctx context.Context) error {
	manual, err := kgo.NewClient(kgo.SeedBrokers(x.Server.Addr), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer manual.Close()
	var records []*kgo.Record
	for p := range int32(comparePartitions) {
		records = append(records, &kgo.Record{Topic: "updates", Partition: p, Key: []byte("new"), Value: []byte("v")})
	}
	x.sent += comparePartitions
	return manual.ProduceSync(ctx, records...).FirstErr()
}
