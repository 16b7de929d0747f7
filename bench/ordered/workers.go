package ordered

import (
	"bufio"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// workers runs the consumers of one case, and counts the records that they finish.
type workers struct {
	Case
	address, group string

	mu      sync.Mutex
	pid     int // of the program, or 0
	records int
	working map[int]bool     // by consumer
	last    map[string]int64 // the latest finished offset of each key
}

func newWorkers(one Case, address, group string) *workers {
	return &workers{Case: one, address: address, group: group, working: map[int]bool{}, last: map[string]int64{}}
}

// finish counts a record. It returns an error if an ordered case has finished a later record of the key.
func (w *workers) finish(consumer int, key string, offset int64) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if last, ok := w.last[key]; ok && offset < last && w.Order == Key {
		return fmt.Errorf("offset %d of key %s was finished after offset %d", offset, key, last)
	}
	w.records++
	w.working[consumer], w.last[key] = true, offset
	return nil
}

func (w *workers) allWork() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return wait.Expect(len(w.working) >= consumers, "some consumers have not received a record")
}

func (w *workers) progress() (records, pid int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.records, w.pid
}

// run consumes until ctx ends or a consumer fails.
func (w *workers) run(ctx context.Context) error {
	if w.Command != nil {
		return w.runProgram(ctx)
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var running sync.WaitGroup
	for i := range consumers {
		running.Go(func() { fail(w.consume(ctx, i)) })
	}
	running.Wait()
	return context.Cause(ctx)
}

func (w *workers) consume(ctx context.Context, consumer int) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(w.address), kgo.ShareGroup(w.group), kgo.ConsumeTopics(w.Load.Topic),
		kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict(), kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for r := range fetches.RecordsAll() {
			time.Sleep(work) // stands for the job
			if err := w.finish(consumer, string(r.Key), r.Offset); err != nil {
				return err
			}
			r.Ack(kgo.AckAccept)
		}
	}
}

func (w *workers) runProgram(ctx context.Context) error {
	args := []string{w.address, w.Load.Topic, w.group, fmt.Sprint(consumers), fmt.Sprint(work.Milliseconds())}
	cmd := exec.CommandContext(ctx, w.Command[0], slices.Concat(w.Command[1:], args)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	w.mu.Lock()
	w.pid = cmd.Process.Pid
	w.mu.Unlock()
	for lines := bufio.NewScanner(out); err == nil && lines.Scan(); {
		consumer, key, offset := 0, "", int64(0)
		if _, err = fmt.Sscan(lines.Text(), &consumer, &key, &offset); err == nil {
			err = w.finish(consumer, key, offset)
		}
	}
	_, _ = cmd.Process.Kill(), cmd.Wait() // the status is that of the signal
	return fmt.Errorf("the program has ended: %v\n%s", err, stderr.String())
}
