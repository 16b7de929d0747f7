package rest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql/internal/engine"
)

// pendingRowsMax is the maximum number of rows of one request that wait for their acknowledgment.
const pendingRowsMax = 1000

// inserts reads a line with the target and then one row per line. It acknowledges the rows in order.
// It reads no further rows after an error, but reports the outcome of every row that it has sent.
func (a *api) inserts(w http.ResponseWriter, r *http.Request) error {
	controller := http.NewResponseController(w)
	_ = controller.EnableFullDuplex() // HTTP/2 always is
	if r.ProtoMajor == 1 {            // the read deadline below would cancel all later requests of the connection
		w.Header().Set("Connection", "close")
	}
	input := newRowReader(r, controller, a.engine.Reserve())
	defer input.release()
	var args struct {
		Target     string
		Properties map[string]any
	}
	first, err := input.next(r.Context())
	if err == io.EOF {
		return &requestError{http.StatusBadRequest, errors.New(`the first line must be {"target": NAME}`)}
	}
	if err != nil {
		service.AdviseRetry(w, err)
		return rowError(err)
	}
	if err := decode(string(first), &args); err != nil {
		return err
	}
	s, err := a.session(r.Context(), &request{Properties: args.Properties})
	if err != nil {
		return err
	}
	inserter, err := s.Inserter(r.Context(), args.Target)
	if err != nil {
		return err
	}
	defer inserter.Close()
	ctx, stop := context.WithCancel(inserter.Context())
	defer stop()
	pending := make(chan chan error, pendingRowsMax)
	go readRows(ctx, input, inserter, pending)
	interrupted := make(chan struct{})
	uninterrupt := context.AfterFunc(ctx, func() {
		defer close(interrupted)
		_ = controller.SetReadDeadline(time.Now()) // unblocks readRows
	})
	acknowledge(inserter.Context(), w, negotiate(r, typeDelimited, typeJSON), pending, stop)
	if !uninterrupt() {
		<-interrupted
	}
	return nil
}

// readRows inserts rows until the input ends, a row is invalid or ctx is done. It sends a channel for
// the outcome of each row to pending.
func readRows(ctx context.Context, input *rowReader, inserter *engine.Inserter, pending chan<- chan error) {
	defer close(pending)
	fail := func(err error) {
		outcome := make(chan error, 1)
		outcome <- err
		pending <- outcome
	}
	line, readErr := input.next(ctx)
	for ; readErr == nil && ctx.Err() == nil; line, readErr = input.next(ctx) {
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		outcome, acknowledged := make(chan error, 1), input.keep(line)
		done := func(err error) {
			acknowledged()
			outcome <- err
		}
		if err := inserter.Insert(line, done); err != nil {
			acknowledged()
			fail(err)
			return
		}
		pending <- outcome
	}
	if cause := context.Cause(inserter.Context()); cause != nil {
		fail(cause)
	} else if readErr != io.EOF && ctx.Err() == nil {
		fail(rowError(readErr))
	}
}

func rowError(err error) error {
	return &requestError{service.StatusOf(err, http.StatusBadRequest), fmt.Errorf("cannot read the row: %w", err)}
}

// acknowledge writes the outcomes until pending is closed. It calls stop after an error.
func acknowledge(ctx context.Context, w http.ResponseWriter, media string, pending <-chan chan error, stop func()) {
	w.Header().Set("Content-Type", media)
	out := &stream{w: w}
	open, separator, after, last := "", "", "\n", ""
	if media == typeJSON {
		open, separator, after, last = "[", ",", "", "]"
	}
	defer out.close([]byte(last))
	_ = out.write([]byte(open)) // a later write returns the same error
	seq, before := 0, ""
	for outcome := range pending {
		var err error
		select {
		case err = <-outcome:
		case <-ctx.Done():
			select {
			case err = <-outcome:
			default:
				err = engine.Unavailablef("the cluster has not confirmed the row, which may still be written")
			}
		}
		ack := fmt.Appendf(nil, `{"status":"ok","seq":%d}`, seq)
		if err != nil {
			_, body := describeError(err)
			ack = marshal(object{"status": "error", "seq": seq, "error_code": body.Code, "message": body.Message})
		}
		if failed := out.write(append(append([]byte(before), ack...), after...)); failed != nil || err != nil {
			stop()
		}
		seq, before = seq+1, separator
	}
}
