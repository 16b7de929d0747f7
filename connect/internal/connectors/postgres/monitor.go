package postgres

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/moldau/moldau/connect/sdk"
)

// monitorInterval is how often the monitor updates the gauges.
const monitorInterval = 5 * time.Second

// The limits of the time for which the server may be silent. Within them, it is wal_sender_timeout.
const patienceMin, patienceMax = 2 * monitorInterval, time.Minute

// monitor reports the lag and the retained WAL, and fails the task if the server stops responding. It
// has its own goroutine and connection, because all that matters most while the task is blocked.
type monitor struct {
	task  *sdk.Task
	log   *stream
	life  context.Context // its cause is the error of the task
	stop  context.CancelCauseFunc
	ended chan struct{}

	patience    atomic.Int64  // a time.Duration
	reached     atomic.Uint64 // the LSN up to which the task has processed the WAL
	committedUs atomic.Int64  // commit time of the last transaction that the task has read; 0 if it is caught up

	received int64     // stream.received at the time heard
	heard    time.Time // when the stream was last known to work
}

func startMonitor(t *sdk.Task, log *stream) *monitor {
	m := &monitor{task: t, log: log, ended: make(chan struct{})}
	m.life, m.stop = context.WithCancelCause(context.Background())
	m.setPatience(0)
	go m.run(m.life)
	return m
}

func (m *monitor) setPatience(senderTimeout time.Duration) {
	m.patience.Store(int64(min(max(cmp.Or(senderTimeout, patienceMax), patienceMin), patienceMax)))
}

// guard returns a context that also ends when the monitor fails the task. finish then sets the error.
func (m *monitor) guard(ctx context.Context) (_ context.Context, finish func(*error)) {
	ctx, cancel := context.WithCancel(ctx)
	release := context.AfterFunc(m.life, cancel)
	return ctx, func(err *error) {
		release()
		cancel()
		*err = cmp.Or(context.Cause(m.life), *err)
	}
}

// observe records the result of a poll. busy is set if the poll has read a message.
func (m *monitor) observe(reached uint64, committed time.Time, busy bool) {
	m.reached.Store(reached)
	if !busy || committed.IsZero() {
		m.committedUs.Store(0)
		m.task.SetGauge(sdk.SourceLag, 0)
		return
	}
	m.committedUs.Store(committed.UnixMicro())
	m.task.SetGauge(sdk.SourceLag, max(0, m.task.Now().Sub(committed).Seconds()))
}

func (m *monitor) run(ctx context.Context) {
	defer close(m.ended)
	ticker := time.NewTicker(monitorInterval)
	defer ticker.Stop()
	var conn *pgconn.PgConn
	for ctx.Err() == nil {
		patience := time.Duration(m.patience.Load())
		limited, cancel := context.WithTimeout(ctx, patience)
		var err error
		if conn == nil || conn.IsClosed() {
			conn, err = connect(limited, m.task.Config, false)
		}
		if err == nil {
			err = m.measure(limited, conn, patience)
		}
		switch {
		case err == nil || ctx.Err() != nil:
		case limited.Err() != nil || errors.Is(err, errSilent):
			m.stop(errSilent)
		default:
			m.task.Logger.Warn("cannot measure the replication slot", "error", classify(err))
		}
		cancel()
		select {
		case <-ticker.C:
		case <-ctx.Done():
		}
	}
	if conn != nil {
		_ = conn.Close(context.Background()) // the connection holds no state
	}
}

func (m *monitor) measure(ctx context.Context, conn *pgconn.PgConn, patience time.Duration) error {
	if us := m.committedUs.Load(); us != 0 && m.log.backlog() {
		m.task.SetGauge(sdk.SourceLag, max(0, m.task.Now().Sub(time.UnixMicro(us)).Seconds()))
	}
	rows, err := query(ctx, conn, "SELECT "+walEnd+" - restart_lsn, "+walEnd+" - greatest(confirmed_flush_lsn, "+literal(formatLSN(m.reached.Load()))+
		"), active FROM pg_replication_slots WHERE slot_name = "+literal(m.task.Config.Text("slot.name")))
	if err != nil || len(rows) == 0 {
		return err
	}
	for i, gauge := range []sdk.Gauge{sdk.RetainedWAL, sdk.SourceLagBytes} {
		if n, err := strconv.ParseFloat(string(rows[0][i]), 64); err == nil { // NULL for a lost slot
			m.task.SetGauge(gauge, max(0, n))
		}
	}
	m.listen(string(rows[0][2]) == "t", patience)
	return nil
}

// listen checks that the stream receives messages, for which it asks an idle server. A server that
// decodes a large transaction may be silent, so the task fails only if the slot is no longer active.
func (m *monitor) listen(active bool, patience time.Duration) {
	const problem = "silent"
	switch received := m.log.received.Load(); {
	case received == 0 || received != m.received || m.log.backlog():
		m.received, m.heard = received, time.Now()
		m.task.ClearProblem(problem)
	case time.Since(m.heard) < patience:
	case active:
		m.task.ReportProblem(problem, "the server does not respond on the replication connection: it may be decoding a large transaction")
	default:
		m.stop(errors.New("the server has closed the replication connection without a response"))
	}
}

// close stops the monitor. m may be nil.
func (m *monitor) close() {
	if m != nil {
		m.stop(nil)
		<-m.ended
	}
}
