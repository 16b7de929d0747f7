package mqtt

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

const (
	// scanInterval is how often the first task looks for the sessions of removed tasks. A removed task
	// may still store an offset after the first task has started.
	scanInterval = 10 * time.Second
	// drainTime is how long a session without subscriptions must be silent to count as empty.
	drainTime = 10 * time.Second
	// drainPollTime replaces pollTime while a task reads several sessions.
	drainPollTime = 5 * time.Millisecond
)

// retired is the session of a task that was removed. The broker would keep giving it a part of the
// shared subscriptions, so the first task unsubscribes it and reads its queue.
type retired struct {
	*source
	heard time.Time // when the session last had messages
}

// taskCount returns the number of tasks of a source. Without a shared subscription, every task would
// receive every message.
func taskCount(c *sdk.Config, tasksMax int) int {
	if !slices.ContainsFunc(c.List("mqtt.topics"), isShared) {
		return 1
	}
	return max(tasksMax, 1)
}

// adopt connects to the sessions that have an offset, but no task.
func (s *source) adopt(ctx context.Context) {
	s.scanned = s.Now()
	tasks := taskCount(s.Config, int(s.Config.Number("tasks.max")))
	for _, stored := range s.Offsets() {
		id, _ := stored.Partition["client.id"].(string)
		task, err := strconv.Atoi(id[strings.LastIndexByte(id, '-')+1:])
		if err != nil || task < tasks || id != clientIDOf(s.Task, task) || slices.ContainsFunc(s.retired, func(r *retired) bool { return r.session.clientID == id }) {
			continue
		}
		r := &retired{source: newSource(s.Task, id)}
		r.session.clean, r.sequence = false, s.Now().UnixMicro() // above the offset of an earlier adoption, which Commit may still receive
		if err := r.unsubscribe(ctx); err != nil {
			r.disconnect()
			s.ready = append(s.ready, r.ready...) // the broker does not repeat messages with QoS 0
			s.ReportProblem(id, fmt.Sprintf("The session %s of a removed task may hold or still receive messages: %v", id, err))
			continue
		}
		s.ClearProblem(id)
		s.Logger.Info("reading the remaining messages of a removed task", "client", id)
		r.heard, s.retired = s.Now(), append(s.retired, r)
	}
}

// unsubscribe resumes the session and removes its subscriptions.
func (r *retired) unsubscribe(ctx context.Context) (err error) {
	r.conn, err = connect(ctx, r.Config, r.session)
	if err != nil {
		return err
	}
	r.filters = nil
	return r.dropOldFilters(ctx)
}

// readRetired adds the messages of the retired sessions to the next Poll.
func (s *source) readRetired(ctx context.Context) {
	if s.ID == 0 && s.conn != nil && s.Offsets != nil && s.Now().Sub(s.scanned) >= scanInterval {
		s.adopt(ctx)
	}
	s.retired = slices.DeleteFunc(s.retired, func(r *retired) bool {
		err := errors.New("cannot send an acknowledgement")
		if r.conn != nil {
			err = r.read(ctx, drainPollTime)
		}
		if len(r.ready)+len(r.unacked) > 0 || ctx.Err() != nil {
			r.heard = s.Now()
		}
		s.ready, r.ready = append(s.ready, r.ready...), nil
		switch {
		case err != nil: // the next scan connects again
			s.Logger.Warn("lost the session of a removed task", "client", r.session.clientID, "error", err)
		case s.Now().Sub(r.heard) < drainTime:
			return false
		default:
			s.ready, s.scanned = append(s.ready, sdk.Record{SourcePartition: r.partition}), s.Now() // deletes the offset
		}
		r.disconnect()
		return true
	})
}

// AtEnd implements sdk.Ending.
func (s *source) AtEnd(context.Context) (bool, error) { return s.idle && len(s.retired) == 0, nil }
